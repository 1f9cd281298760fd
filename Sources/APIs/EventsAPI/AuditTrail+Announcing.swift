import AWSWire
import Router

extension AuditTrail {
    /// Puts the records to the default buses of their accounts; nil to put none.
    public func announce(through router: EventRouter?) {
        guard let router else { return announcer = nil }
        announcer = { [weak router] detail, record, account in
            let service = record.source.prefix { $0 != "." }
            let event = AnnouncedEvent(
                source: "aws.\(service)",
                detailType: "AWS API Call via CloudTrail",
                detail: detail,
                time: record.time
            )
            router?.announce(event, to: account, region: record.region)
        }
    }
}
