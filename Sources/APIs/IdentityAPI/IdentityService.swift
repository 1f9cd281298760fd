import EventModel

/// The `sts` service as far as clients need it: it says who calls (spec: control §1.5).
public final class IdentityService: APIService {
    /// Creates the service.
    public init() {}

    static let protocols: [WireProtocol] = [
        .query(QueryProtocol(namespace: "https://sts.amazonaws.com/doc/2011-06-15/"))
    ]

    /// The service as data.
    public var model: ServiceModel {
        ServiceModel(
            name: "sts",
            protocols: Self.protocols,
            operations: [
                "GetCallerIdentity": ServiceOperation { call, answer in
                    answer(
                        .success([
                            "Arn": .string(call.caller.arn),
                            "UserId": .string(call.caller.userID),
                            "Account": .string(call.caller.account.description),
                        ])
                    )
                }
            ]
        )
    }
}
