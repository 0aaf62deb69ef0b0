//! A layered layout after Sugiyama, Tagawa and Toda (1981): layers by the longest path, the order
//! within a layer by barycenters, and rows near those of the neighbours.

/// Rounds of ordering, and of moving nodes towards their neighbours.
const SWEEPS: usize = 8;
/// The height that a call takes in a layer that it crosses, in rows.
const CROSSING: f32 = 0.16;

/// A place in the layout.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Spot {
    /// From the left.
    pub layer: usize,
    /// From the top to its middle. A node is one row high.
    pub row: f32,
}

pub(super) struct Layout {
    /// For each node.
    pub(super) spots: Vec<Spot>,
    /// For each call, where it crosses layers.
    pub(super) via: Vec<Vec<Spot>>,
    pub(super) layers: usize,
    pub(super) rows: f32,
}

/// A node, or the crossing of a layer by a call.
struct Vertex {
    spot: Spot,
    height: f32,
    left: Vec<usize>,
    right: Vec<usize>,
}

impl Layout {
    /// A call that closes a cycle has no influence, and crosses no layer.
    pub(super) fn new(nodes: usize, calls: &[(usize, usize)]) -> Layout {
        let vertex = |layer, height| Vertex {
            spot: Spot { layer, row: 0.0 },
            height,
            left: Vec::new(),
            right: Vec::new(),
        };
        let mut vertices: Vec<Vertex> =
            layers_of(nodes, calls).into_iter().map(|layer| vertex(layer, 1.0)).collect();
        let mut crossings = Vec::new();
        for &(from, to) in calls {
            let first = vertices[from].spot.layer;
            let last = vertices[to].spot.layer;
            let added = vertices.len();
            vertices.extend((first + 1..last).map(|layer| vertex(layer, CROSSING)));
            crossings.push(added..vertices.len());
            if first < last {
                let path: Vec<usize> =
                    [from].into_iter().chain(added..vertices.len()).chain([to]).collect();
                for pair in path.windows(2) {
                    vertices[pair[0]].right.push(pair[1]);
                    vertices[pair[1]].left.push(pair[0]);
                }
            }
        }
        let count = vertices.iter().map(|vertex| vertex.spot.layer + 1).max().unwrap_or(0);
        let mut layers = vec![Vec::new(); count];
        for (index, vertex) in vertices.iter().enumerate() {
            layers[vertex.spot.layer].push(index);
        }
        let height = |layer: &Vec<usize>| layer.iter().map(|index| vertices[*index].height).sum();
        let rows = layers.iter().map(height).fold(1.0, f32::max);
        for sweep in 0..=2 * SWEEPS {
            let is_rightwards = sweep % 2 == 0;
            for step in 0..count {
                let layer = if is_rightwards { step } else { count - 1 - step };
                arrange(&mut vertices, &mut layers[layer], is_rightwards, rows);
            }
        }
        let spots_of = |some: &[Vertex]| some.iter().map(|vertex| vertex.spot).collect();
        Layout {
            spots: spots_of(&vertices[..nodes]),
            via: crossings.into_iter().map(|range| spots_of(&vertices[range])).collect(),
            layers: count,
            rows,
        }
    }
}

/// The length of the longest path to each node, without the calls that close a cycle. Windows are
/// wide, so a node whose layer is full goes to the next one.
fn layers_of(nodes: usize, calls: &[(usize, usize)]) -> Vec<usize> {
    let mut callees = vec![Vec::new(); nodes];
    let mut waiting = vec![0_usize; nodes];
    for &(from, to) in calls {
        callees[from].push(to);
        waiting[to] += 1;
    }
    let mut layers = vec![0; nodes];
    let mut is_placed = vec![false; nodes];
    let mut filled = vec![0; nodes];
    let room = (2 * nodes.isqrt()).max(8);
    let mut ready: Vec<usize> = (0..nodes).filter(|node| waiting[*node] == 0).collect();
    loop {
        // In a cycle no node is ready, so one that is called from outside goes first.
        let in_cycle =
            || (0..nodes).filter(|node| !is_placed[*node]).min_by_key(|node| layers[*node] == 0);
        let Some(node) = ready.pop().or_else(in_cycle) else { return layers };
        is_placed[node] = true;
        while filled[layers[node]] >= room {
            layers[node] += 1;
        }
        filled[layers[node]] += 1;
        for &callee in callees[node].iter().filter(|callee| !is_placed[**callee]) {
            layers[callee] = layers[callee].max(layers[node] + 1);
            waiting[callee] -= 1;
            if waiting[callee] == 0 {
                ready.push(callee);
            }
        }
    }
}

/// Vertices of a layer that touch, and so move together.
struct Block {
    /// The sum of the distances from their tightly packed rows to their wanted rows.
    shift_sum: f32,
    count: usize,
}

impl Block {
    fn shift(&self) -> f32 {
        self.shift_sum / self.count as f32
    }
}

/// Orders a layer by the mean rows of the neighbours on one side, and puts each vertex as near to
/// that row as the others allow (pool adjacent violators).
fn arrange(vertices: &mut [Vertex], layer: &mut [usize], is_rightwards: bool, rows: f32) {
    let wanted = |index: usize| {
        let vertex = &vertices[index];
        let (near, far) = if is_rightwards {
            (&vertex.left, &vertex.right)
        } else {
            (&vertex.right, &vertex.left)
        };
        let neighbours = if near.is_empty() { far } else { near };
        let sum: f32 = neighbours.iter().map(|other| vertices[*other].spot.row).sum();
        // Before the first sweep nothing has a row yet.
        if sum == 0.0 { rows / 2.0 } else { sum / neighbours.len() as f32 }
    };
    let mut order: Vec<(f32, usize)> = layer.iter().map(|index| (wanted(*index), *index)).collect();
    order.sort_by(|(left, _), (right, _)| left.total_cmp(right));
    let mut blocks: Vec<Block> = Vec::new();
    let mut packed = Vec::new();
    let mut total = 0.0;
    for (row, index) in &order {
        let middle = total + vertices[*index].height / 2.0;
        packed.push(middle);
        total += vertices[*index].height;
        let mut block = Block { shift_sum: row - middle, count: 1 };
        while let Some(above) = blocks.pop_if(|above| above.shift() > block.shift()) {
            block.shift_sum += above.shift_sum;
            block.count += above.count;
        }
        blocks.push(block);
    }
    let slack = (rows - total).max(0.0);
    let shifts = blocks
        .into_iter()
        .flat_map(|block| std::iter::repeat_n(block.shift().clamp(0.0, slack), block.count));
    for (position, shift) in shifts.enumerate() {
        let (_, index) = order[position];
        layer[position] = index;
        vertices[index].spot.row = packed[position] + shift;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chain_is_a_straight_line_and_a_shortcut_passes_beside_it() {
        let chain = Layout::new(3, &[(0, 1), (1, 2)]);
        assert_eq!(chain.spots, [0, 1, 2].map(|layer| Spot { layer, row: 0.5 }));
        let shortcut = Layout::new(3, &[(0, 1), (0, 2), (1, 2)]);
        let [via] = shortcut.via[1][..] else { panic!("{:?}", shortcut.via) };
        assert!(via.layer == 1 && (via.row - shortcut.spots[1].row).abs() >= 0.5);
    }

    #[test]
    fn two_chains_do_not_cross() {
        let layout = Layout::new(4, &[(0, 3), (1, 2)]);
        let row = |node: usize| layout.spots[node].row;
        assert_eq!(row(0) < row(1), row(3) < row(2));
    }

    #[test]
    fn fifty_nodes_do_not_overlap_and_every_call_goes_to_the_right() {
        let calls: Vec<_> = (1..50).flat_map(|to| [((to - 1) / 3, to), (to / 7, to)]).collect();
        let layout = Layout::new(50, &calls);
        assert!(
            layout.rows < 21.0 && layout.layers <= 8,
            "{} rows, {} layers",
            layout.rows,
            layout.layers
        );
        for (from, to) in calls {
            assert!(layout.spots[from].layer < layout.spots[to].layer);
        }
        for (index, spot) in layout.spots.iter().enumerate() {
            assert!(spot.row >= 0.499 && spot.row <= layout.rows - 0.499, "{spot:?}");
            let mut beside = layout.spots[..index].iter().filter(|other| other.layer == spot.layer);
            assert!(beside.all(|other| (other.row - spot.row).abs() > 0.999), "{spot:?}");
        }
    }

    #[test]
    fn a_cycle_begins_where_it_is_called() {
        let layout = Layout::new(3, &[(2, 1), (1, 0), (0, 1)]);
        assert_eq!(layout.spots.iter().map(|spot| spot.layer).collect::<Vec<_>>(), [2, 1, 0]);
    }
}
