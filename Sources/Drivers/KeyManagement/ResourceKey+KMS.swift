import EventModel
import ServiceKit

/// The names of keys and aliases (spec: kms §1).
extension ResourceKey {
    /// Parses a key id, `alias/NAME`, or the ARN of either; nil for any other ARN.
    package init?(keyIdentifier text: String, account: AccountID, region: String) {
        var (account, region, path) = (account, region, text.hasPrefix("alias/") ? text : "key/\(text)")
        if text.hasPrefix("arn:") {
            guard let arn = ARN(text), arn.service == "kms", let owner = AccountID(arn.account) else { return nil }
            (account, region, path) = (owner, arn.region, arn.resource)
        }
        let isAlias = path.hasPrefix("alias/")
        guard isAlias || path.hasPrefix("key/") else { return nil }
        let name = String(path.drop { $0 != "/" }.dropFirst())
        self.init(isAlias ? KeyAlias.kind : ManagedKey.kind, region: region, account: account, name: name)
    }

    package var isAlias: Bool { kind == KeyAlias.kind }

    /// The aliases of the keys that AWS manages. Each stands for the account's key.
    static let aliasesOfAWS: Set<String> = Set(
        [
            "acm", "backup", "codecommit", "dms", "dynamodb", "ebs", "ecr", "elasticfilesystem", "es", "events", "fsx",
            "glue", "kafka", "kinesis", "kinesisvideo", "lambda", "lightsail", "logs", "mq", "pipes", "rds", "redshift",
            "s3", "scheduler", "secretsmanager", "ses", "sns", "sqs", "ssm", "timestream", "workspaces", "xray",
        ].map { "alias/aws/\($0)" }
    )

    package var isAliasOfAWS: Bool { isAlias && Self.aliasesOfAWS.contains("alias/\(name)") }

    package var kmsARN: String {
        "arn:\(ARN.partition(of: region)):kms:\(region):\(account):\(isAlias ? "alias" : "key")/\(name)"
    }
}
