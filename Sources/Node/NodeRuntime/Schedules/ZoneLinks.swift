/// The other names of zones. Debian 13 and Ubuntu 24.04 have files for names such as `US/Eastern` only in the package
/// `tzdata-legacy`, but `tzdata.zi` lists them all.
struct ZoneLinks {
    static let file: String = "tzdata.zi"

    /// Links since the edition 2024b. A database that is older, or that its distribution has patched, lists them as zones.
    private var targets: [String: String] = [
        "CET": "Europe/Brussels", "CST6CDT": "America/Chicago", "EET": "Europe/Athens", "EST": "America/Panama",
        "EST5EDT": "America/New_York", "HST": "Pacific/Honolulu", "MET": "Europe/Brussels", "MST": "America/Phoenix",
        "MST7MDT": "America/Denver", "PST8PDT": "America/Los_Angeles", "WET": "Europe/Lisbon",
    ]

    private static let longestChain: Int = 4

    /// Reads the lines `L TARGET NAME`.
    init(_ text: [UInt8]) {
        for line in text.split(separator: UInt8(ascii: "\n")) where line.first == UInt8(ascii: "L") {
            let words: [String] = String(decoding: line, as: UTF8.self).split(whereSeparator: \.isWhitespace)
                .map(String.init)
            if words.count >= 3 { targets[words[2]] = words[1] }
        }
    }

    /// The zones that a name stands for. A link may lead to another link.
    func chain(from name: String) -> [String] {
        Array(sequence(first: name) { targets[$0] }.dropFirst().prefix(Self.longestChain))
    }
}
