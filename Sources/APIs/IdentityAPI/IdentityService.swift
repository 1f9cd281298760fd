import AWSWire
import EventModel

/// The `sts` service as far as clients need it: it says who calls (spec: control §1.5).
public final class IdentityService: APIService {
    /// Creates the service.
    public init() {}

    private static let protocols: [WireProtocol] = [
        .query(QueryProtocol(namespace: "https://sts.amazonaws.com/doc/2011-06-15/"))
    ]

    /// The names and protocols of the service, without its operations.
    public static var outline: ServiceModel {
        ServiceModel(name: "sts", protocols: protocols)
    }

    /// The service as data.
    public var model: ServiceModel {
        Self.outline.serving([
            "GetCallerIdentity": ServiceOperation { call, answer in
                answer(
                    .success([
                        "Arn": .string(call.caller.arn),
                        "UserId": .string(call.caller.userID),
                        "Account": .string(call.caller.account.description),
                    ])
                )
            }
        ])
    }
}
