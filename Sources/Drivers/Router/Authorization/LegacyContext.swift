import Authorization
import EventModel
import SansIO

extension EventPutter {
    package init(account: AccountID, arn: String, region: String, now: Timestamp, context: ConditionValues) {
        self.init(account: account, arn: arn, region: region, now: now, from: LegacyContext(context).origin)
    }
}

extension EventSender {
    package init(
        subject: AccessRequest.Subject,
        name: String,
        isRule: Bool,
        isRoot: Bool,
        context: () -> ConditionValues
    ) {
        self.init(subject: subject, name: name, isRule: isRule, isRoot: isRoot, origin: LegacyContext(context()).origin)
    }
}
