//! Enums that know their variants.

/// Declares an enum without fields, with `ALL`: its variants in the order of declaration, so that
/// the place of each is its discriminant. If the variants have names, it also gets `name` and
/// `named`.
#[macro_export]
#[doc(hidden)]
macro_rules! listed {
    ($(#[$meta:meta])* $visibility:vis enum $name:ident {
        $($(#[$variant_meta:meta])* $variant:ident,)+
    }) => {
        $(#[$meta])*
        $visibility enum $name { $($(#[$variant_meta])* $variant,)+ }

        impl $name {
            /// Every variant, in the order of declaration.
            $visibility const ALL: [Self; [$(stringify!($variant)),+].len()] = [$(Self::$variant),+];
        }
    };

    ($(#[$meta:meta])* $visibility:vis enum $name:ident {
        $($(#[$variant_meta:meta])* $variant:ident = $text:literal,)+
    }) => {
        $crate::listed! {
            $(#[$meta])*
            $visibility enum $name { $($(#[$variant_meta])* $variant,)+ }
        }

        impl $name {
            /// Its name in files, tables and messages.
            $visibility const fn name(self) -> &'static str {
                match self { $(Self::$variant => $text,)+ }
            }

            /// The variant of this name.
            // Inlined, it is compiled only where it is called.
            #[inline]
            $visibility fn named(name: &str) -> Option<Self> {
                Self::ALL.into_iter().find(|variant| variant.name() == name)
            }
        }
    };
}

#[cfg(test)]
mod tests {
    listed! {
        #[derive(Clone, Copy, Debug, PartialEq)]
        enum Light {
            Red = "stop",
            Green = "go",
        }
    }

    #[test]
    fn variants_are_listed_in_order_and_found_by_their_exact_name() {
        assert_eq!(Light::ALL.map(Light::name), ["stop", "go"]);
        assert_eq!(Light::named("go"), Some(Light::Green));
        assert_eq!(Light::named("Green"), None);
    }
}
