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

    /// The profile with advice for whoever gets it. The advice is comments, so that all of it can go into a file of profiles.
    var lines: [String] {
        var advice: [String] = ["Hand this over to the tenant, for ~/.aws/config. The secret is not shown again."]
        if endpoint.hasPrefix("https:") {
            advice += [
                "Unless the tenant's system trusts the API's certificate, it also needs the CA's file in AWS_CA_BUNDLE.",
                "After `busbar init`, that is the file that ends in ca.pem, beside the configuration.",
            ]
        }
        let command: String = "aws --endpoint-url \(endpoint) --profile \(profile) events list-event-buses"
        return advice.map { "# \($0)" } + profileLines + ["", "# A first command:", "#   \(command)"]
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
