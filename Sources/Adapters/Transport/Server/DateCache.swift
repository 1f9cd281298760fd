import SansIO

/// The value of the `date` field, formatted once a second.
struct DateCache {
    private var second: Int64 = .min
    private(set) var bytes: [UInt8] = []

    /// Formats the time again when the second has changed.
    ///
    /// - Parameter second: seconds since the Unix epoch.
    mutating func update(to second: Int64) {
        if second == self.second { return }
        self.second = second
        bytes = Self.format(second)
    }

    /// `Sun, 06 Nov 1994 08:49:37 GMT` for 784111777.
    static func format(_ second: Int64) -> [UInt8] {
        Array(Timestamp(milliseconds: second * 1000).httpDate.utf8)
    }
}
