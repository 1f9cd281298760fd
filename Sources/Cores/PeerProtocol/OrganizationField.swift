import EventModel
import SansIO

/// An optional field in the header of a ``ForwardFrame``: the organization of a source account.
///
/// Its value is the number of the account (8 bytes), the organization, and the paths of the account in it, each after a line
/// feed. A field that cannot be read says nothing, and the events are not affected.
enum OrganizationField {
    static let tag: UInt8 = 128
    /// The maximum size of a value. AWS has one path for each account, with at most five units.
    private static let maximumBytes = 2_048
    private static let separator = UInt8(ascii: "\n")

    /// The fields of these accounts, in order. Accounts for which there is no room in a header are left out.
    static func encode(_ organizations: [AccountID: OrganizationPlace]) -> [UInt8] {
        var bytes: [UInt8] = []
        for (account, place) in organizations.sorted(by: { $0.key < $1.key }) {
            var value: [UInt8] = []
            value.appendInteger(account.number)
            value.append(contentsOf: ([place.id] + place.paths).joined(separator: "\n").utf8)
            guard decode(value[...]) != nil, bytes.count + value.count + 5 <= Int(UInt16.max) else { continue }
            bytes.appendField(tag, value)
        }
        return bytes
    }

    /// Reads a value; nil if it is not valid. The texts are printable ASCII, so that no two of them can be confused.
    static func decode(_ value: ArraySlice<UInt8>) -> (AccountID, OrganizationPlace)? {
        guard value.count <= maximumBytes else { return nil }
        var reader = ByteReader(Array(value))
        guard let account = reader.integer(UInt64.self).flatMap({ AccountID(number: $0) }) else { return nil }
        let parts = value.dropFirst(8).split(separator: separator, omittingEmptySubsequences: false)
        guard parts.allSatisfy({ !$0.isEmpty && $0.allSatisfy { $0 > 0x20 && $0 < 0x7F } }),
            parts[0].allSatisfy({ $0 != UInt8(ascii: "/") })
        else { return nil }
        let texts = parts.map { String(decoding: $0, as: UTF8.self) }
        return (account, OrganizationPlace(id: texts[0], paths: Array(texts.dropFirst())))
    }
}
