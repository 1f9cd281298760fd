import Authorization
import EventModel

extension CausedEvents {
    /// The events that the target of a schedule puts to a bus.
    package init(ofScheduled target: JSONObject) {
        let parameters: JSONObject? = (target["EventBridgeParameters"] ?? target["EventBridgePutEventsV2Parameters"])?
            .object
        self.init(
            sources: [parameters?["Source"]?.string].compactMap(\.self),
            detailTypes: [parameters?["DetailType"]?.string].compactMap(\.self),
            isFromRule: false
        )
    }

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
