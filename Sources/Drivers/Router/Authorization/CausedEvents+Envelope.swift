import Authorization
import EventModel

extension CausedEvents {
    /// Describes one event. A field that cannot be read counts as having any value.
    package init(envelope: [UInt8], isFromRule: Bool) {
        var sources: [String] = []
        var detailTypes: [String] = []
        EnvelopeMember.visitTexts(of: envelope) { member, value in
            if member == .source { sources.append(value.text(in: envelope)) }
            if member == .detailType { detailTypes.append(value.text(in: envelope)) }
            return sources.isEmpty || detailTypes.isEmpty
        }
        self.init(sources: sources, detailTypes: detailTypes, isFromRule: isFromRule)
    }
}
