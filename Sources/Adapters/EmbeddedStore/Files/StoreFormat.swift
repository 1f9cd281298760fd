/// The number of the store's layout, as the file `format` states it.
///
/// Any change that an earlier release cannot read raises the number, so that this release refuses the store instead of reporting
/// corruption (docs/operations/upgrades.md).
enum StoreFormat {
    /// The format that this version writes.
    static let current: Int = 1
    /// The contents of the file.
    static let text: String = "\(prefix)\(current)\n"
    private static let prefix: String = "busbar embedded store, format "

    /// The number in the contents of a file; nil for any other text.
    static func number(in text: String) -> Int? {
        text.hasPrefix(prefix) ? Int(text.dropFirst(prefix.count).prefix { $0 != "\n" }) : nil
    }
}
