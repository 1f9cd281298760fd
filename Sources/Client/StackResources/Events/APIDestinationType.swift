import EventModel
import StackCalls

struct APIDestinationType: TableDrivenType {
    let schema: ResourceSchema = ResourceSchema(
        "AWS::Events::ApiDestination",
        naming: ResourceSchema.Naming("Name", maximumLength: 64),
        properties: [
            PropertyRule("Name"),
            PropertyRule("ConnectionArn", isRequired: true),
            PropertyRule("InvocationEndpoint", isRequired: true),
            PropertyRule(
                "HttpMethod",
                isRequired: true,
                allowed: .oneOf(["DELETE", "GET", "HEAD", "OPTIONS", "PATCH", "POST", "PUT"])
            ),
            PropertyRule("Description"),
            PropertyRule("InvocationRateLimitPerSecond", .integer, default: 300, allowed: .range(1...1_000_000)),
        ],
        attributes: ["Arn", "ArnForPolicy"]
    )

    let row: OperationRow = OperationRow(.events, "ApiDestination").with { row in
        row.aliases = [OperationRow.Alias("Arn", field: "ApiDestinationArn")]
        row.fingerprint = "ApiDestinationArn"
    }

    func adjust(output: inout JSONObject) { output["ArnForPolicy"] = output["ApiDestinationArn"]?.withoutRandomSuffix }
}

extension JSONValue {
    /// The ARN of a connection or an API destination up to its name.
    var withoutRandomSuffix: JSONValue? {
        string.map { .string($0.split(separator: "/").prefix(2).joined(separator: "/")) }
    }
}
