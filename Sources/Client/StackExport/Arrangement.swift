import EventModel
import SansIO
import StackResources

/// Puts the resources into the order of their creation, and removes what would fail because it names something that is not there.
struct Arrangement {
    private let site: ResourceSite
    private let remarks: RemarkList
    private var inventory: Inventory
    /// An account without roles accepts the ARN of any.
    private let needsRealRoles: Bool
    private var visited: Set<ResourceAddress> = []
    private var placed: Set<ResourceAddress> = []
    private(set) var resources: [FoundResource] = []

    init(_ inventory: Inventory, site: ResourceSite, remarks: RemarkList) {
        self.inventory = inventory
        self.site = site
        self.remarks = remarks
        needsRealRoles = inventory.resources.keys.contains { $0.kind == .role }
        for address in inventory.resources.keys.sorted() { place(address) }
    }

    /// A queue comes after its dead-letter queue, and a role after the roles that it trusts.
    private mutating func place(_ address: ResourceAddress) {
        guard visited.insert(address).inserted, var resource = inventory.resources[address] else { return }
        for arn in resource.links + resource.principals {
            if let other = ResourceAddress(arn: arn, at: site), other.kind == address.kind { place(other) }
        }
        if let reason = mend(&resource) {
            inventory.gaps[address] = .absent
            return remarks.add(.leftOut, address.title, reason)
        }
        placed.insert(address)
        resources.append(resource)
    }

    /// Returns why the resource cannot be deployed.
    private func mend(_ resource: inout FoundResource) -> String? {
        switch resource.address.kind {
        case .queue:
            guard let arn = resource.links.first, !isAvailable(arn) else { return nil }
            resource.properties["RedrivePolicy"] = nil
            let reason: String =
                "A dead-letter queue must exist first, and this one is missing or leads back to the queue."
            remarks.add(.leftOut, "RedrivePolicy of the \(resource.address.title)", reason)
        case .role:
            let attached: [String] = resource.properties.texts(at: ["ManagedPolicyArns"]).filter(isAvailable)
            let list: JSONValue? = attached.isEmpty ? nil : .array(attached.map(JSONValue.string))
            resource.properties.replace("ManagedPolicyArns", with: list)
            if !mendPrincipals(of: &resource) { trustNobody(&resource) }
        case .busStatement, .logPolicy, .queuePolicy:
            if !mendPrincipals(of: &resource) { return "All its principals have been deleted." }
        case .retainedPolicy:
            if !mendPrincipals(of: &resource) { return "All its principals have been deleted." }
            return obstacle(among: resource.links)
        case .rule:
            mendTargets(of: &resource)
        default:
            let source: String? = resource.address.kind == .pipe ? resource.properties["Source"]?.string : nil
            if let source, !isAvailable(source) { return "It needs its source queue." }
            return obstacle(among: resource.links)
        }
        return nil
    }

    /// Whether what an ARN names will exist when the next resource is created. Other accounts are taken to have theirs.
    private func isAvailable(_ arn: String) -> Bool {
        guard let address = ResourceAddress(arn: arn, at: site) else { return true }
        return placed.contains(address) || inventory.gaps[address] == .supplied
    }

    /// Targets may name queues and log groups that do not exist, as they do in the source account.
    private func obstacle(among arns: [String]) -> String? {
        for arn in arns where !isAvailable(arn) {
            guard let address = ResourceAddress(arn: arn, at: site), ![.logGroup, .queue].contains(address.kind),
                address.kind != .role || needsRealRoles
            else { continue }
            return "It needs the \(address.title), which is not in the template."
        }
        return nil
    }

    private func mendTargets(of rule: inout FoundResource) {
        if obstacle(among: rule.properties.texts(at: ["RoleArn"])) != nil { rule.properties["RoleArn"] = nil }
        var kept: [JSONValue] = []
        for target in rule.properties.values(at: "Targets") {
            if let reason = obstacle(among: [target.field("Arn"), target.field("RoleArn")]) {
                remarks.add(.leftOut, "target \(target.field("Id")) of the \(rule.address.title)", reason)
            } else {
                kept.append(target)
            }
        }
        rule.properties.replace("Targets", with: kept.isEmpty ? nil : .array(kept))
    }

    /// False if no statement is left.
    private func mendPrincipals(of resource: inout FoundResource) -> Bool {
        let path: String = resource.address.kind.statements ?? ""
        let before: [JSONValue] = resource.properties.values(at: path)
        let after: [JSONValue] = before.compactMap { mended($0, of: resource.address) }
        guard after != before else { return true }
        let property: String = String(path.prefix { $0 != "." })
        if var document = resource.properties[property]?.object, property != path {
            document.replace("Statement", with: .array(after))
            resource.properties.replace(property, with: .object(document))
        } else {
            resource.properties.replace(property, with: after.first)
        }
        return !after.isEmpty
    }

    /// Nil if none of its principals is left. A Deny loses only those that were deleted, so no policy allows more than before.
    private func mended(_ value: JSONValue, of owner: ResourceAddress) -> JSONValue? {
        guard var statement = value.object, var principal = statement["Principal"]?.object else { return value }
        for provider in principal.texts(at: ["Federated"]) where ARN(provider) != nil {
            remarks.add(
                .leftOut,
                provider,
                "Users and identity providers are not exported. Create them in the new account."
            )
        }
        let named: [String] = principal.texts(at: ["AWS"])
        let kept: [String] = named.filter { keeps($0, isAllowed: statement["Effect"] == "Allow", in: owner) }
        guard kept.count < named.count else { return value }
        principal.replace("AWS", with: kept.isEmpty ? nil : .array(kept.map(JSONValue.string)))
        statement.replace("Principal", with: .object(principal))
        return principal.members.isEmpty ? nil : .object(statement)
    }

    private func keeps(_ principal: String, isAllowed: Bool, in owner: ResourceAddress) -> Bool {
        let subject: String = "principal \(principal) of the \(owner.title)"
        guard principal != "*", AccountID(principal) == nil else { return true }
        guard let arn = ARN(principal), !arn.resource.containsBytes(of: "/deleted:") else {
            remarks.add(.leftOut, subject, "This principal has been deleted.")
            return false
        }
        let isRole: Bool = ResourceAddress(arn: principal, at: site) != nil
        guard arn.account == site.account, arn.resource != "root", !isRole || !isAvailable(principal) else {
            return true
        }
        if owner.kind != .role {
            remarks.add(.attention, subject, "The template does not create this principal.")
        } else if isAllowed {
            remarks.add(.leftOut, subject, "A role can trust only principals that exist before it. Add this one later.")
            return false
        } else {
            remarks.add(.attention, subject, "A Deny names this principal, so it must exist before you deploy.")
        }
        return true
    }

    /// A trust policy needs a statement.
    private func trustNobody(_ role: inout FoundResource) {
        let principal: JSONObject = ["AWS": .string("arn:\(site.partition):iam::\(site.account):root")]
        let statement: JSONObject = ["Effect": "Deny", "Principal": .object(principal), "Action": "sts:AssumeRole"]
        let document: JSONObject = ["Version": "2012-10-17", "Statement": .array([.object(statement)])]
        role.properties.replace("AssumeRolePolicyDocument", with: .object(document))
    }
}
