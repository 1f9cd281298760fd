import EventModel
import Router
import SansIO

/// The managed rule that brings the events to an archive (spec: patterns §7.2).
extension Archive {
    /// The service that manages the rule.
    static let service = "prod.vhs.events.aws.internal"

    /// Tells this archive from earlier ones of the same name.
    private var uuid: String {
        var generator = SeededGenerator(seed: number)
        return EventID.make(using: &generator)
    }

    /// The pattern of the owner, without events of replays: these are in the archive already.
    var rulePattern: String {
        var object = pattern.flatMap { (try? JSONValue(parsing: $0))?.object } ?? JSONObject()
        object["replay-name"] = .array([.object(["exists": .bool(false)])])
        return JSONValue.object(object).text
    }

    /// The ARN of the targets of such rules in a region.
    static func targetARN(region: String) -> String { "arn:\(ARN.partition(of: region)):events:\(region):::" }

    /// The rule, with a target of this key.
    func rule(_ address: ArchiveAddress, target key: UInt64) -> Rule {
        let arn = Self.targetARN(region: address.region)
        let template = JSONValue.string(template(address))
        let input: JSONObject = ["InputPathsMap": .object(JSONObject()), "InputTemplate": template]
        let definition: JSONObject = [
            "Id": .string(address.rule), "Arn": .string(arn), "InputTransformer": .object(input),
        ]
        var rule = Rule(name: address.rule, createdBy: address.account)
        rule.pattern = rulePattern
        rule.managedBy = Self.service
        rule.targets = [Target(key: key, id: address.rule, arn: arn, definition: definition)]
        return rule
    }

    private func template(_ address: ArchiveAddress) -> String {
        "{\"archive-arn\": \"\(address.arn):\(uuid)\", \"event\": <aws.events.event.json>, "
            + "\"ingestion-time\": <aws.events.event.ingestion-time>}"
    }

    /// Whether a target brings events to this archive, and not to an earlier one of the same name.
    func isFed(by target: Target, _ address: ArchiveAddress) -> Bool {
        // The beginning of the ARN may be that of a version that knew only the partition `aws`.
        let template = target.definition["InputTransformer"]?.object?["InputTemplate"]?.string
        return template?.contains(":archive/\(address.name):\(uuid)\"") ?? false
    }
}
