//! The app in a window of eframe, which also stores its settings.

use super::{AUTO_SAVE, App, Options};

impl App {
    /// An app with the settings of the last start.
    pub fn restored(options: Options, storage: Option<&dyn eframe::Storage>) -> App {
        let saved = storage.and_then(|storage| storage.get_string(eframe::APP_KEY));
        App::from_saved(options, saved.as_deref())
    }
}

impl eframe::App for App {
    fn ui(&mut self, ui: &mut egui::Ui, _frame: &mut eframe::Frame) {
        self.frame(ui);
    }

    /// What pages do not cover has the colour of the theme.
    fn clear_color(&self, visuals: &egui::Visuals) -> [f32; 4] {
        visuals.panel_fill.to_normalized_gamma_f32()
    }

    fn auto_save_interval(&self) -> std::time::Duration {
        AUTO_SAVE
    }

    fn save(&mut self, storage: &mut dyn eframe::Storage) {
        if let Some(saved) = self.saved() {
            storage.set_string(eframe::APP_KEY, saved);
        }
    }
}
