import EventModel
import SansIO

/// Reads and changes single members of an envelope without touching the rest.
package enum EnvelopeRewriting {
    /// The event as it arrives in another region: with a new id and time (spec: patterns §6.1). The envelope begins at `start`;
    /// the bytes before it stay.
    package static func arrival(_ envelope: [UInt8], from start: Int = 0, id: String, time: Timestamp) -> [UInt8] {
        var result: [UInt8] = []
        result.reserveCapacity(envelope.count)
        var copied = 0
        var missing = 2
        EnvelopeMember.visitTexts(of: envelope, from: start) { member, value in
            let replacement: String
            switch member {
            case .id: replacement = id
            case .time: replacement = CivilTime(time).iso8601
            default: return true
            }
            result.append(contentsOf: envelope[copied..<value.start])
            result.append(contentsOf: replacement.utf8)
            copied = value.end
            missing -= 1
            return missing > 0
        }
        result.append(contentsOf: envelope[copied...])
        return result
    }

    /// The values of `source` and `detail-type` in the event that begins at `start`; empty if absent.
    package static func kind(_ bytes: [UInt8], from start: Int = 0) -> EventKind {
        var source: String?
        var detailType: String?
        EnvelopeMember.visitTexts(of: bytes, from: start) { member, value in
            switch member {
            case .source: source = value.text(in: bytes)
            case .detailType: detailType = value.text(in: bytes)
            default: return true
            }
            return source == nil || detailType == nil
        }
        return EventKind(source: source ?? "", detailType: detailType ?? "")
    }
}
