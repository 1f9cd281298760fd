import EventModel

/// Chooses the audit records that stay when there is not room for all.
///
/// Each writer gets an equal share of the room, and what one does not need goes to the others. A writer that is within its share
/// loses nothing, and any other loses its oldest records.
enum AuditShares {
    /// Passes on the lines that stay, in their order. It reads `lines` twice, and holds only one at a time.
    static func select(from lines: some Sequence<[UInt8]>, within room: Int, keep: ([UInt8]) -> Void) {
        var sizes: [[String?]: Int] = [:]
        for line in lines { sizes[writer(of: line), default: 0] += line.count }
        var (share, left, writers) = (Int.max, room, sizes.count)
        for size in sizes.values.sorted() {
            guard size <= left / writers else {
                share = left / writers
                break
            }
            (left, writers) = (left - size, writers - 1)
        }
        for line in lines {
            let writer = writer(of: line)
            if sizes[writer, default: 0] > share { sizes[writer, default: 0] -= line.count } else { keep(line) }
        }
    }

    /// Who has caused a record. That is not its recipient, which a stranger's call can name.
    private static func writer(of line: [UInt8]) -> [String?] {
        // The caller comes before the time, so the parameters need not be parsed.
        let mark = Array(#","eventTime":"#.utf8)
        let end = line.indices.first { line[$0] == mark[0] && line[$0...].starts(with: mark) }
        let field = { (bytes: [UInt8], name: String) in (try? JSONValue(parsing: bytes))?.object?[name] }
        let caller = field(end.map { line[..<$0] + [UInt8(ascii: "}")] } ?? line, "userIdentity")?.object
        switch caller?["type"]?.string {
        case nil, "Unknown": return []
        case "Operator": return ["operator", caller?["userName"]?.string]
        case "WebIdentityUser": return ["token", field(line, "recipientAccountId")?.string]
        default: return ["account", caller?["accountId"]?.string]
        }
    }
}
