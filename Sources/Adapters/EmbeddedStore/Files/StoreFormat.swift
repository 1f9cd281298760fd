import StorePorts

/// The number of the store's layout, as the file `format` states it.
///
/// Any change that an earlier release cannot read raises the number, so that this release refuses the store instead of reporting
/// corruption (docs/internals/store-formats.md).
enum StoreFormat {
    /// The newest format that this version writes.
    static let current: Int = 8
    /// The contents of the file for that format.
    static let text: String = "\(prefix)\(current)\n"
    /// The format that a store gets when it is created or opened. Members of version 0.6.0 can still install its checkpoints.
    static let base: Int = 7
    /// The contents for a new store.
    static let initialText: String = "\(prefix)\(base)\n"
    private static let prefix: String = "busbar embedded store, format "

    static func isReadable(_ contents: String) -> Bool { (1...current).contains { contents == "\(prefix)\($0)\n" } }

    /// Durably raises the format of a store, if changes of `logFormat` need that. Call it before writing them.
    static func raise(in directory: String, for logFormat: UInt8) throws(StoreError) {
        guard logFormat >= StoreMark.formatWithPulling else { return }
        let path = directory + "/format"
        guard SmallFile.text(at: path).flatMap(number) ?? 0 < current else { return }
        try SmallFile.write(Array(text.utf8), to: path)
    }

    /// The number in the contents of a file; nil for any other text.
    static func number(in text: String) -> Int? {
        text.hasPrefix(prefix) ? Int(text.dropFirst(prefix.count).prefix { $0 != "\n" }) : nil
    }
}
