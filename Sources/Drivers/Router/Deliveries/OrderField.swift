import EventTransform

/// The field of the events whose value is their key, in the targets of an ordered rule.
package struct OrderField {
    private static let envelopeFields: [String] = [
        "detail", "source", "detail-type", "account", "region", "resources", "id", "time", "version",
    ]

    /// The order of a FIFO subscriber, whose key is ``RetainedDocument/orderKey``.
    static var group: OrderField { OrderField(path: InputPath(member: SubscriberTarget.orderField)) }

    let path: InputPath

    private init(path: InputPath) { self.path = path }

    /// Reads a name such as `detail.device`; nil for one that selects no single value of an envelope.
    package init?(_ name: String) {
        guard let path = try? InputPath("$." + name), !path.selectsList, case .name(let first)? = path.steps.first,
            Self.envelopeFields.contains(String(decoding: first, as: UTF8.self))
        else { return nil }
        self.path = path
    }

    /// The hash of what the path has selected. All events without the field have the same one. It is part of the store format.
    static func hash(ofSelection found: [UInt8]?) -> UInt64 {
        let selection: [UInt8] = found ?? Array("{}".utf8)
        // A string is the same key however it is escaped.
        guard selection.first == UInt8(ascii: "\""), selection.contains(UInt8(ascii: "\\")),
            let text = TargetParameter.text(ofSelection: selection)
        else { return Fingerprint.of(selection) }
        return Fingerprint.of("\"\(text)\"".utf8)
    }
}
