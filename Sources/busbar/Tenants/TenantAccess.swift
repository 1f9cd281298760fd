import EventModel

/// What a new tenant needs to call the node.
struct TenantAccess: Equatable {
    var account: AccountID
    /// The name of the AWS profile.
    var profile: String
    var endpoint: String
    var region: String
    var keyID: String
    var secret: String

    /// The lines for the operator, who hands them over.
    var lines: [String] {
        [
            "endpoint           \(endpoint)", "region             \(region)", "access key id      \(keyID)",
            "secret access key  \(secret)", "", "For ~/.aws/config:", "",
        ] + profileLines + [
            "", "A first command:", "",
            "aws --endpoint-url \(endpoint) --profile \(profile) events list-event-buses",
        ]
    }

    /// The section of `~/.aws/config`. By default, an SDK gives up sooner than a node restarts.
    var profileLines: [String] {
        [
            "[profile \(profile)]", "endpoint_url = \(endpoint)", "region = \(region)", "aws_access_key_id = \(keyID)",
            "aws_secret_access_key = \(secret)", "retry_mode = standard", "max_attempts = 10",
        ]
    }

    var json: JSONObject {
        [
            "account": .string(account.description), "profile": .string(profile), "endpoint": .string(endpoint),
            "region": .string(region), "accessKeyId": .string(keyID), "secretAccessKey": .string(secret),
        ]
    }
}
