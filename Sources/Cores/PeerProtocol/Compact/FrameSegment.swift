import EventModel
import SansIO

/// The adjacent entries of one source account in a ``ForwardFrame``, rearranged so that they compress well. The segments of a frame
/// restore it byte for byte, including fields that this release does not know.
///
/// The text is the frame's header if this segment has it, the heads of the entries, each part after its size, and then their contents.
/// A head is a byte of flags; the difference to the previous event number; the target and the other fields, if they differ from the
/// previous ones; the position of the event id in the content, or 0; and the size of the content.
struct FrameSegment {
    /// Nil for the header of a frame with several accounts, which describes all of them.
    var account: UInt64?
    var text: [UInt8] = []
    /// The event ids, in binary. They are random, so they would only dilute the text.
    var ids: [UInt8] = []

    static let idBytes: Int = 16
    private static let idTextBytes: Int = 36
    private static let idName: [UInt8] = Array(#""id":""#.utf8)
    /// How far into a content its id is looked for.
    private static let idReach: Int = 256
    private static let hasTarget: UInt8 = 1
    private static let hasFields: UInt8 = 2

    private struct Entry {
        let id: DeliveryID
        let account: UInt64
        /// Everything between the delivery id and the length of the last field.
        let fields: Range<Int>
        let content: Range<Int>
    }

    /// The segments of a frame; nil for bytes of any other layout.
    static func split(_ frame: [UInt8]) -> [FrameSegment]? {
        guard frame.starts(with: [ForwardFrame.mark.0, ForwardFrame.mark.1, 1]),
            let (header, entries) = try? parse(frame), let first = entries.first
        else { return nil }
        if entries.allSatisfy({ $0.account == first.account }) {
            return [FrameSegment(header, entries[...], of: frame)]
        }
        var segments = [FrameSegment(header, [], of: frame)]
        var rest = entries[...]
        while let account = rest.first?.account {
            let run = rest.prefix { $0.account == account }
            segments.append(FrameSegment(0..<0, run, of: frame))
            rest = rest.dropFirst(run.count)
        }
        return segments
    }

    private static func parse(_ frame: [UInt8]) throws(FrameError) -> (header: Range<Int>, entries: [Entry]) {
        var reader = FrameReader(frame)
        _ = try reader.skip(14)
        let header = 0..<(try reader.skip(Int(reader.integer(UInt16.self)))).upperBound
        var entries: [Entry] = []
        while reader.remaining > 0 {
            var fields = FrameReader(frame, try reader.skip(Int(reader.integer(UInt32.self))))
            let (id, source) = (try fields.field(), try fields.field())
            guard id.tag == EntryTag.id, id.value.count == DeliveryID.bytes, source.tag == EntryTag.sourceAccount,
                entries.count < CompactFormat.maximumEntries
            else { throw FrameError(.malformed, "an entry has no short form") }
            var last = try fields.field()
            while fields.remaining > 0 { last = try fields.field() }
            var numbers = FrameReader(frame, id.value)
            entries.append(
                Entry(
                    id: DeliveryID(event: try numbers.integer(UInt64.self), target: try numbers.integer(UInt64.self)),
                    account: try fields.number(UInt64.self, source.value, "the source account"),
                    fields: id.value.upperBound..<last.value.lowerBound - 4,
                    content: last.value
                )
            )
        }
        return (header, entries)
    }

    init(text: [UInt8], ids: [UInt8]) {
        (self.text, self.ids) = (text, ids)
    }

    private init(_ header: Range<Int>, _ entries: ArraySlice<Entry>, of frame: [UInt8]) {
        account = entries.first?.account
        var (heads, contents): ([UInt8], [UInt8]) = ([], [])
        var previous: Entry?
        for entry in entries {
            let hasTarget = previous?.id.target != entry.id.target
            let hasFields = previous.map { frame[$0.fields] } != frame[entry.fields]
            heads.append((hasTarget ? Self.hasTarget : 0) | (hasFields ? Self.hasFields : 0))
            let step = Int64(bitPattern: entry.id.event &- (previous?.id.event ?? 0))
            heads.appendVarint(UInt64(bitPattern: step << 1 ^ step >> 63))
            if hasTarget { heads.appendInteger(entry.id.target) }
            if hasFields {
                heads.appendVarint(entry.fields.count)
                heads.append(contentsOf: frame[entry.fields])
            }
            let (content, start) = (frame[entry.content], contents.count)
            if let (position, id) = Self.eventID(in: content) {
                ids.append(contentsOf: id)
                heads.appendVarint(position - content.startIndex)
                contents.append(contentsOf: content[..<position])
                contents.append(contentsOf: content[(position + Self.idTextBytes)...])
            } else {
                heads.appendVarint(0)
                contents.append(contentsOf: content)
            }
            heads.appendVarint(contents.count - start)
            previous = entry
        }
        text.appendVarint(header.count)
        text.append(contentsOf: frame[header])
        text.appendVarint(heads.count)
        text.append(contentsOf: heads)
        text.append(contentsOf: contents)
    }

    /// The first member `id`, if its value is a UUID in lower case.
    private static func eventID(in content: ArraySlice<UInt8>) -> (position: Int, bytes: [UInt8])? {
        guard let name = content.indices.prefix(idReach).first(where: { content[$0...].starts(with: idName) }) else {
            return nil
        }
        let text = content[(name + idName.count)...].prefix(idTextBytes)
        guard text.count == idTextBytes else { return nil }
        var id = [UInt8](repeating: 0, count: idBytes)
        var digits = 0
        for (place, character) in text.enumerated() {
            let isDash = place == 8 || place == 13 || place == 18 || place == 23
            switch character {
            case UInt8(ascii: "-") where isDash: continue
            case 0x30...0x39 where !isDash: id[digits / 2] = id[digits / 2] << 4 | (character - 0x30)
            case 0x61...0x66 where !isDash: id[digits / 2] = id[digits / 2] << 4 | (character - 0x57)
            default: return nil
            }
            digits += 1
        }
        return (text.startIndex, id)
    }

    /// Appends this segment's part of a frame, which may grow to `limit` bytes.
    func restore(into frame: inout [UInt8], limit: Int) throws(FrameError) {
        var (contents, eventIDs) = (FrameReader(text), FrameReader(ids))
        frame.append(contentsOf: text[try contents.counted()])
        var heads = FrameReader(text, try contents.counted())
        var (id, fields) = (DeliveryID(event: 0, target: 0), 0..<0)
        while heads.remaining > 0, frame.count <= limit {
            let (flags, step) = (try heads.byte(), try heads.varint())
            id.event &+= step >> 1 ^ (0 &- (step & 1))
            if flags & Self.hasTarget != 0 { id.target = try heads.integer(UInt64.self) }
            if flags & Self.hasFields != 0 { fields = try heads.counted() }
            let position = try heads.varint(upTo: contents.remaining)
            let content = text[try contents.skip(try heads.varint(upTo: contents.remaining))]
            let size = content.count + (position > 0 ? Self.idTextBytes : 0)
            frame.appendInteger(UInt32(5 + DeliveryID.bytes + fields.count + 4 + size))
            frame.append(EntryTag.id)
            frame.appendInteger(UInt32(DeliveryID.bytes))
            frame.appendInteger(id.event)
            frame.appendInteger(id.target)
            frame.append(contentsOf: text[fields])
            frame.appendInteger(UInt32(size))
            frame.append(contentsOf: content.prefix(position))
            if position > 0 {
                let (high, low) = (try eventIDs.integer(UInt64.self), try eventIDs.integer(UInt64.self))
                frame.append(contentsOf: EventID.text(high: high, low: low).utf8)
            }
            frame.append(contentsOf: content.dropFirst(position))
        }
        guard frame.count <= limit else { throw FrameError(.tooLarge, "a short form of more than \(limit) bytes") }
        guard contents.remaining == 0, eventIDs.remaining == 0 else {
            throw FrameError(.malformed, "a segment has bytes after its last entry")
        }
    }
}
