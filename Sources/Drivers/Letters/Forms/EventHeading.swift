import Arrivals
import EventModel
import Queues
import RetainedModel
import SansIO

/// The fields by which a person recognizes the event of a letter.
package struct EventHeading: Equatable, Sendable {
    /// The most bytes of a field. Another cell may have written the letter.
    static let longest: Int = 256

    package let id: String
    package let source: String
    package let detailType: String

    package init(id: String, source: String, detailType: String) {
        self.id = id
        self.source = source
        self.detailType = detailType
    }

    /// Nil unless the text is an object with all three fields.
    package init?(_ envelope: [UInt8], from start: Int = 0) {
        var id: String?
        var source: String?
        var detailType: String?
        EnvelopeMember.visitTexts(of: envelope, from: start) { member, value in
            switch member {
            case .id: id = Self.cut(value.text(in: envelope))
            case .source: source = Self.cut(value.text(in: envelope))
            case .detailType: detailType = Self.cut(value.text(in: envelope))
            default: break
            }
            return id == nil || source == nil || detailType == nil
        }
        guard let id, let source, let detailType else { return nil }
        self.init(id: id, source: source, detailType: detailType)
    }

    private static func cut(_ text: String) -> String {
        CombiningMarks.limited(String(decoding: text.utf8.prefix(longest), as: UTF8.self))
    }
}

extension StoredLetter {
    /// Nil for a letter without an event. The payload of an invocation may be one.
    package var heading: EventHeading? {
        guard let document else { return (kind == .invocation ? body : event).flatMap { EventHeading($0) } }
        return EventHeading(
            id: document[.eventID] ?? "",
            source: document[.source] ?? "",
            detailType: document[.detailType] ?? ""
        )
    }
}

extension QueuedMessage {
    /// The ID of a letter that the ID of an event does not select; nil if it does, and for other messages.
    package func letterID(unlessOfEvent id: String) -> String? {
        guard let letter = StoredLetter(self) else { return nil }
        return letter.heading?.id.lowercased() == id.lowercased() ? nil : letter.content.id.description
    }
}
