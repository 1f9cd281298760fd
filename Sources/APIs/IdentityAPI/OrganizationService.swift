import AWSWire
import Authorization
import EventModel
import Router

/// The `organizations` service, as a member account of AWS sees it. The configuration declares who belongs where.
package final class OrganizationService: APIService {
    private let router: EventRouter

    package init(_ router: EventRouter) { self.router = router }

    /// The names and protocols of the service, without its operations.
    package static var outline: ServiceModel {
        var model = ServiceModel(
            name: "organizations",
            protocols: [.json(version: "1.1", targetPrefix: "AWSOrganizationsV20161128")],
            throttling: AWSErrorKind("TooManyRequestsException")
        )
        model.isGlobal = true
        return model
    }

    package var model: ServiceModel {
        let operations = [
            AWSOperation<AccountID, Void>("DescribeOrganization", on: .account, audit: .read).returning(describe),
            // Terraform asks for the accounts too, and continues only after this error.
            AWSOperation<AccountID, Void>("ListAccounts", on: .account, audit: .read).returning { _ throws(AWSError) in
                throw AWSError(.accessDenied, "Only an organization's management account may list its accounts.")
            },
        ]
        return Self.outline.serving(operations, decider: router.decider)
    }

    private func describe(_ request: Request<AccountID, Void>) throws(AWSError) -> JSONObject? {
        guard let id = router.decider.organization(of: request.address)?.id else {
            throw AWSError(
                AWSErrorKind("AWSOrganizationsNotInUseException"),
                "Your account is not a member of an organization."
            )
        }
        // No account manages an organization, but its ARN needs one. This number is the same in every cell.
        let manager = String(100_000_000_000 + Fingerprint.of(id.utf8) % 900_000_000_000)
        let prefix = "arn:\(ARN.partition(of: request.call.region)):organizations::\(manager)"
        let organization: JSONObject = [
            "Id": .string(id), "Arn": .string("\(prefix):organization/\(id)"), "FeatureSet": "ALL",
            "MasterAccountArn": .string("\(prefix):account/\(id)/\(manager)"), "MasterAccountId": .string(manager),
            "AvailablePolicyTypes": .array([]),
        ]
        return ["Organization": .object(organization)]
    }
}
