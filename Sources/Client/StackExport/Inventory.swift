import EventModel
import SansIO
import StackResources

/// A resource with the properties that Busbar can deploy. They still name the source account.
struct FoundResource {
    let address: ResourceAddress
    var properties: JSONObject
    /// Empty for the policies of resources.
    var arn: String = ""
    /// What `Ref` gives in the source account.
    var reference: String = ""

    /// The ARNs of the resources that it uses.
    var links: [String] { properties.texts(at: address.kind.links) }

    /// The accounts, users and roles in its policy or trust policy.
    var principals: [String] {
        guard let path = address.kind.statements else { return [] }
        return properties.texts(at: ["\(path).Principal.AWS", "\(path).NotPrincipal.AWS"])
    }

    /// The input of a schedule that calls an operation, if that is JSON.
    var universalInput: JSONObject? {
        guard address.kind == .schedule, let arn = properties.texts(at: ["Target.Arn"]).first.flatMap({ ARN($0) }),
            arn.resource.hasBytePrefix("aws-sdk:"), let input = properties.texts(at: ["Target.Input"]).first
        else { return nil }
        return JSONObject(untrusted: Array(input.utf8))
    }

    /// The resources of the account that get its events.
    func receivers(at site: ResourceSite) -> [ResourceAddress] {
        let input: JSONObject = universalInput ?? [:]
        let buses: [ResourceAddress] = input.texts(at: ["Entries.EventBusName"]).compactMap {
            ARN($0) == nil ? ResourceAddress(.bus, $0) : ResourceAddress(arn: $0, at: site)
        }
        return properties.texts(at: address.kind.targets).compactMap { ResourceAddress(arn: $0, at: site) } + buses
            + input.texts(at: ["QueueUrl"]).compactMap { ResourceAddress(queueURL: $0, at: site) }
    }
}

/// The selected resources of an account, and all that they name.
struct Inventory {
    /// Why a resource is not in the template.
    enum Gap {
        /// It does not exist, or cannot move.
        case absent
        /// The new account has it already, or the user must create it there.
        case supplied
    }

    var resources: [ResourceAddress: FoundResource] = [:]
    var gaps: [ResourceAddress: Gap] = [:]
}

extension ResourceAddress {
    /// Nil for a queue of another account, or one whose host names another region of AWS.
    init?(queueURL url: String, at site: ResourceSite) {
        let parts: [Substring] = url.split(separator: "/")
        guard let name = parts.last, parts.dropLast().last == site.account[...] else { return nil }
        if url.containsBytes(of: ".amazonaws.com"), !url.containsBytes(of: "\(site.region).") { return nil }
        self.init(.queue, String(name))
    }
}
