/// The rules for topic names and topic filters (MQTT 5.0 §4.7). Topics are compared byte by byte.
public enum MQTTTopic {
    /// The longest text that a packet can contain.
    public static let maximumBytes: Int = 65_535

    private static let slash: UInt8 = UInt8(ascii: "/")
    private static let plus: UInt8 = UInt8(ascii: "+")
    private static let hash: UInt8 = UInt8(ascii: "#")

    /// Why a text, such as a client id or a user name, cannot be sent; nil if it can. The result continues a sentence about the text.
    ///
    /// A broker may close the connection for a control character or a noncharacter (MQTT 5.0 §1.5.4).
    public static func problem(ofText text: String) -> String? {
        guard text.utf8.count <= maximumBytes else { return "is longer than \(maximumBytes) bytes" }
        for scalar in text.unicodeScalars {
            switch scalar.value {
            case 0...0x1F, 0x7F...0x9F: return "contains a control character"
            case let value where (0xFDD0...0xFDEF).contains(value) || value & 0xFFFE == 0xFFFE:
                return "contains a Unicode noncharacter"
            default: continue
            }
        }
        return nil
    }

    /// Why nothing can be published to this topic; nil if it is valid.
    public static func problem(ofName name: String) -> String? {
        if name.isEmpty { return "is empty" }
        return name.utf8.contains(where: isWildcard) ? "contains + or #" : problem(ofText: name)
    }

    /// Why this is no topic filter; nil if it is valid.
    public static func problem(ofFilter filter: String) -> String? {
        if let problem = problem(ofText: filter) { return problem }
        if filter.isEmpty { return "is empty" }
        let levels = filter.utf8.split(separator: slash, omittingEmptySubsequences: false)
        for (index, level) in levels.enumerated() where level.contains(where: isWildcard) {
            if level.count > 1 { return "has + or # beside other characters in a level" }
            if level.first == hash, index < levels.count - 1 { return "has # before its last level" }
        }
        guard isShared(filter) else { return nil }
        let isValid = !levels[1].isEmpty && !levels[1].contains(where: isWildcard) && !unshared(filter).isEmpty
        return isValid ? nil : "must have the form $share/GROUP/FILTER"
    }

    /// The levels of a topic, including empty ones.
    public static func levels(of topic: String) -> [String] {
        topic.utf8.split(separator: slash, omittingEmptySubsequences: false).map { String(decoding: $0, as: UTF8.self) }
    }

    /// Whether a subscription with a valid filter gets the messages of a topic.
    public static func filter(_ filter: String, matches topic: String) -> Bool {
        var (pattern, rest) = (unshared(filter), topic[...].utf8)
        if rest.first == UInt8(ascii: "$"), pattern.first.map(isWildcard) == true { return false }
        while let byte = pattern.popFirst() {
            if byte == hash { return true }
            if byte == plus {
                rest = rest.drop { $0 != slash }
            } else if rest.isEmpty {
                // `a/#` also matches `a`.
                return byte == slash && pattern.first == hash
            } else if rest.popFirst() != byte {
                return false
            }
        }
        return rest.isEmpty
    }

    /// Whether some topic matches both valid filters.
    public static func filter(_ filter: String, overlaps other: String) -> Bool {
        let (first, second) = (unshared(filter), unshared(other))
        for (a, b) in [(first, second), (second, first)] where a.first == UInt8(ascii: "$") {
            if b.first.map(isWildcard) == true { return false }
        }
        let levels = [first, second].map { $0.split(separator: slash, omittingEmptySubsequences: false) }
        for (a, b) in zip(levels[0], levels[1]) {
            if a.first == hash || b.first == hash { return true }
            guard a.first == plus || b.first == plus || a.elementsEqual(b) else { return false }
        }
        // `a/#` also matches `a`.
        let common = min(levels[0].count, levels[1].count)
        return levels.allSatisfy { $0.count == common || $0[common].first == hash }
    }

    /// Whether the filter is that of a shared subscription, which gets no retained messages (MQTT 5.0 §4.8.2).
    public static func isShared(_ filter: String) -> Bool { filter.utf8.starts(with: "$share/".utf8) }

    static func isWildcard(_ byte: UInt8) -> Bool { byte == plus || byte == hash }

    private static func unshared(_ filter: String) -> Substring.UTF8View {
        let bytes = filter[...].utf8
        return isShared(filter) ? bytes.dropFirst("$share/".utf8.count).drop { $0 != slash }.dropFirst() : bytes
    }
}
