import Authorization
import EventModel

extension PolicyResource {
    /// An entity by its stored ARN, in the partition of `region`. It is the same in all partitions, so a Deny holds in whichever it names.
    package static func entity(
        _ stored: String,
        of account: AccountID,
        tags: [Tag],
        region: String,
        otherPartitions: [String]
    ) -> PolicyResource {
        func name(in partition: String) -> String {
            var arn = ARN(stored)
            arn?.partition = partition
            return arn?.description ?? stored
        }
        return PolicyResource(
            arn: name(in: ARN.partition(of: region)),
            account: account,
            region: region,
            tags: tags,
            aliases: otherPartitions.map(name),
            attributes: tags.map { ("iam:ResourceTag/\($0.key)", [$0.value]) }
        )
    }

    /// The resource of a policy simulation, exactly as the caller spells it. Never authorize an action with it.
    package static func simulated(_ arn: String, of account: AccountID) -> PolicyResource {
        PolicyResource(arn: arn, account: account, region: nil)
    }
}

extension Resolved {
    /// An entity of IAM, which policies see under its stored ARN.
    package init(
        entity: Address,
        as stored: String,
        of account: AccountID,
        tags: [Tag],
        region: String,
        otherPartitions: [String]
    ) {
        self.init(
            address: entity,
            resource: .entity(stored, of: account, tags: tags, region: region, otherPartitions: otherPartitions)
        )
    }
}
