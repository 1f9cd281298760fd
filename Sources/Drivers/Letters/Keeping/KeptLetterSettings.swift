/// How a cell keeps the dead letters that no dead-letter queue takes.
public struct KeptLetterSettings: Sendable, Equatable {
    /// Whether new letters are kept. `strictCompatibility` also turns this off.
    public var isEnabled: Bool = true
    /// How long a letter is kept after its delivery was given up; nil for no limit.
    public var retention: Duration?
    /// The bytes of one account beyond which its oldest letters are evicted; nil if none are.
    public var accountBytes: Int?

    /// Creates the default settings.
    public init() {}
}
