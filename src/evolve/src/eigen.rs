//! Eigenvectors of symmetric matrices.

use ndarray::Array2;

/// Eigenvalues and eigenvectors of a symmetric matrix, vectors in the columns of the
/// second result: Householder reduction and implicit QL, the routines `tred2` and `tql2` of EISPACK
/// (Wilkinson and Reinsch 1971) in the form of JAMA. `None` if an eigenvalue does not settle in 64
/// rounds or the matrix is not finite.
pub(crate) fn eigen(matrix: &Array2<f64>) -> Option<(Vec<f64>, Array2<f64>)> {
    if matrix.iter().any(|cell| !cell.is_finite()) {
        return None;
    }
    let count = matrix.nrows();
    // By columns, along which the inner loops run.
    let mut vectors = Vec::from_iter(matrix.columns().into_iter().map(|column| column.to_vec()));
    let (mut values, mut off) = (vec![0.0; count], vec![0.0; count]);
    tridiagonalize(&mut vectors, &mut values, &mut off, count);
    diagonalize(&mut vectors, &mut values, &mut off, count)?;
    Some((values, Array2::from_shape_fn((count, count), |(row, column)| vectors[column][row])))
}

fn tridiagonalize(v: &mut [Vec<f64>], d: &mut [f64], e: &mut [f64], n: usize) {
    for j in 0..n {
        d[j] = v[j][n - 1];
    }
    for i in (1..n).rev() {
        let scale: f64 = d[..i].iter().map(|part| part.abs()).sum();
        let mut h = 0.0;
        if scale == 0.0 {
            e[i] = d[i - 1];
            for j in 0..i {
                d[j] = v[j][i - 1];
                v[j][i] = 0.0;
                v[i][j] = 0.0;
            }
        } else {
            for part in d[..i].iter_mut() {
                *part /= scale;
                h += *part * *part;
            }
            let f = d[i - 1];
            let g = if f > 0.0 { -h.sqrt() } else { h.sqrt() };
            e[i] = scale * g;
            h -= f * g;
            d[i - 1] = f - g;
            e[..i].fill(0.0);
            for j in 0..i {
                let f = d[j];
                v[i][j] = f;
                let mut g = e[j] + v[j][j] * f;
                for k in j + 1..i {
                    g += v[j][k] * d[k];
                    e[k] += v[j][k] * f;
                }
                e[j] = g;
            }
            let mut f = 0.0;
            for j in 0..i {
                e[j] /= h;
                f += e[j] * d[j];
            }
            let hh = f / (h + h);
            for j in 0..i {
                e[j] -= hh * d[j];
            }
            for j in 0..i {
                let (f, g) = (d[j], e[j]);
                for k in j..i {
                    v[j][k] -= f * e[k] + g * d[k];
                }
                d[j] = v[j][i - 1];
                v[j][i] = 0.0;
            }
        }
        d[i] = h;
    }
    accumulate(v, d, n);
    e[0] = 0.0;
}

/// Multiplies the Householder reflections together.
fn accumulate(v: &mut [Vec<f64>], d: &mut [f64], n: usize) {
    for i in 0..n - 1 {
        v[i][n - 1] = v[i][i];
        v[i][i] = 1.0;
        let h = d[i + 1];
        if h != 0.0 {
            for k in 0..=i {
                d[k] = v[i + 1][k] / h;
            }
            for j in 0..=i {
                let g: f64 = (0..=i).map(|k| v[i + 1][k] * v[j][k]).sum();
                for k in 0..=i {
                    v[j][k] -= g * d[k];
                }
            }
        }
        v[i + 1][..=i].fill(0.0);
    }
    for j in 0..n {
        d[j] = v[j][n - 1];
        v[j][n - 1] = 0.0;
    }
    v[n - 1][n - 1] = 1.0;
}

fn diagonalize(v: &mut [Vec<f64>], d: &mut [f64], e: &mut [f64], n: usize) -> Option<()> {
    const ROUNDS: u32 = 64;
    e.rotate_left(1);
    e[n - 1] = 0.0;
    let (mut f, mut largest) = (0.0, 0.0f64);
    for l in 0..n {
        largest = largest.max(d[l].abs() + e[l].abs());
        let m = (l..n).find(|&m| e[m].abs() <= f64::EPSILON * largest)?;
        if m > l {
            let mut round = 0;
            loop {
                round += 1;
                if round > ROUNDS {
                    return None;
                }
                f += shift(d, e, l, n);
                sweep(v, d, e, l, m);
                if e[l].abs() <= f64::EPSILON * largest {
                    break;
                }
            }
        }
        d[l] += f;
        e[l] = 0.0;
    }
    Some(())
}

/// The implicit shift; gives by how much all later values were lowered.
fn shift(d: &mut [f64], e: &mut [f64], l: usize, n: usize) -> f64 {
    let g = d[l];
    let p = (d[l + 1] - g) / (2.0 * e[l]);
    let root = libm::hypot(p, 1.0);
    let r = if p < 0.0 { -root } else { root };
    d[l] = e[l] / (p + r);
    d[l + 1] = e[l] * (p + r);
    let h = g - d[l];
    d[l + 2..n].iter_mut().for_each(|value| *value -= h);
    h
}

/// One implicit QL transformation of the block l..=m.
fn sweep(v: &mut [Vec<f64>], d: &mut [f64], e: &mut [f64], l: usize, m: usize) {
    let mut p = d[m];
    let (mut c, mut c2, mut c3) = (1.0, 1.0, 1.0);
    let (el1, dl1) = (e[l + 1], d[l + 1]);
    let (mut s, mut s2) = (0.0, 0.0);
    for i in (l..m).rev() {
        c3 = c2;
        c2 = c;
        s2 = s;
        let g = c * e[i];
        let h = c * p;
        let r = libm::hypot(p, e[i]);
        e[i + 1] = s * r;
        s = e[i] / r;
        c = p / r;
        p = c * d[i] - s * g;
        d[i + 1] = h + s * (c * g + s * d[i]);
        let (before, after) = v.split_at_mut(i + 1);
        for (left, right) in before[i].iter_mut().zip(&mut after[0]) {
            (*left, *right) = (c * *left - s * *right, s * *left + c * *right);
        }
    }
    p = -s * s2 * c3 * el1 * e[l] / dl1;
    e[l] = s * p;
    d[l] = c * p;
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Rng;
    use hms_machine::Seed;

    #[test]
    fn eigenvectors_rebuild_the_matrix_and_are_orthonormal() {
        let mut rng = Rng::new(Seed(1), 0);
        for n in [1, 2, 3, 10, 30] {
            let mut matrix = Array2::zeros((n, n));
            for i in 0..n {
                for j in 0..=i {
                    let cell = if n == 10 && i != j { 0.0 } else { rng.normal() };
                    matrix[[i, j]] = cell;
                    matrix[[j, i]] = cell;
                }
            }
            let (values, vectors) = eigen(&matrix).unwrap();
            for i in 0..n {
                for j in 0..n {
                    let rebuilt: f64 =
                        (0..n).map(|k| values[k] * vectors[[i, k]] * vectors[[j, k]]).sum();
                    assert!((rebuilt - matrix[[i, j]]).abs() < 1e-10, "n = {n}");
                    let product: f64 = (0..n).map(|k| vectors[[k, i]] * vectors[[k, j]]).sum();
                    assert!((product - f64::from(u8::from(i == j))).abs() < 1e-10, "n = {n}");
                }
            }
        }
        assert_eq!(eigen(&ndarray::arr2(&[[f64::NAN]])), None);
    }
}
