import SansIO

extension CellMember {
    /// The content of a ``LogEntry/Kind/members`` entry.
    static func encode(_ members: [CellMember]) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendInteger(UInt16(members.count))
        for member in members { member.encode(into: &bytes) }
        return bytes
    }

    /// Nil unless the bytes are the content of a ``LogEntry/Kind/members`` entry. There is at least one member, and no two share an id.
    static func decode(_ bytes: [UInt8]) -> [CellMember]? {
        var reader = ByteReader(bytes)
        guard let count = reader.integer(UInt16.self), count > 0 else { return nil }
        var members: [CellMember] = []
        for _ in 0..<count {
            guard let member = CellMember(from: &reader), !members.contains(where: { $0.id == member.id }) else {
                return nil
            }
            members.append(member)
        }
        return reader.remaining == 0 ? members : nil
    }

    func encode(into bytes: inout [UInt8]) {
        bytes.appendInteger(id)
        bytes.append(votes ? 1 : 0)
        bytes.appendInteger(endpoint.port)
        for text in [name, endpoint.host] {
            bytes.appendInteger(UInt16(clamping: text.utf8.count))
            bytes += text.utf8.prefix(Int(UInt16.max))
        }
    }

    init?(from reader: inout ByteReader) {
        guard let id = reader.integer(UInt64.self), id != 0, let votes = reader.byte(), votes <= 1,
            let port = reader.integer(UInt16.self), let name = Self.text(&reader), let host = Self.text(&reader)
        else { return nil }
        self.init(id: id, name: name, endpoint: NodeEndpoint(host: host, port: port), votes: votes == 1)
    }

    private static func text(_ reader: inout ByteReader) -> String? {
        guard let count = reader.integer(UInt16.self), let range = reader.range(Int(count)) else { return nil }
        return String(validating: reader.bytes[range], as: UTF8.self)
    }
}
