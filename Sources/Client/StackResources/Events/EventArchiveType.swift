import EventModel
import StackCalls
import StackTemplates
import TemplateTree

struct EventArchiveType: TableDrivenType {
    let schema: ResourceSchema = ResourceSchema(
        "AWS::Events::Archive",
        naming: ResourceSchema.Naming("ArchiveName", maximumLength: 48),
        properties: [
            PropertyRule("ArchiveName"),
            PropertyRule("SourceArn", isRequired: true, replaces: true),
            PropertyRule("Description"),
            PropertyRule("EventPattern", .pattern),
            PropertyRule("KmsKeyIdentifier"),
            PropertyRule("RetentionDays", .integer, default: 0, allowed: .range(0...Int(Int32.max))),
        ],
        attributes: ["Arn"]
    )

    let row: OperationRow = OperationRow(.events, "Archive").with { row in
        row.keys = ["ArchiveName"]
        row.aliases = [
            OperationRow.Alias("SourceArn", field: "EventSourceArn"), OperationRow.Alias("Arn", field: "ArchiveArn"),
        ]
        row.fingerprint = "CreationTime"
    }

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        let source: [TemplateError] = TargetChecks.errors(
            inARN: properties["SourceArn"],
            as: "the source of an archive",
            services: ["events"]
        )
        try TemplateErrors.throwIfAny(source + TargetChecks.errors(inPattern: properties["EventPattern"]))
        return properties
    }

    /// Never nil: the count lags behind the events that arrive.
    func contents(of live: LiveResource, at site: ResourceSite) throws(CallFailure) -> String? {
        let count: Int = try description(of: live.properties, at: site)?["EventCount"]?.integer ?? 0
        return "an archive of \(count) or more events"
    }
}
