import EventModel
import SansIO
import StackResources

/// How a write changes who may do what. Between two writes, nobody may gain access that neither template grants.
struct AccessChange {
    static let links: [String] = ["ManagedPolicyArns", "Groups"]

    var addsAllow: Bool = false
    var removesAllow: Bool = false
    var addsDeny: Bool = false
    var removesDeny: Bool = false
    /// The managed policies and groups that an identity gains or loses. Each may both allow and deny.
    var addedLinks: [JSONValue] = []
    var removedLinks: [JSONValue] = []

    var addsLink: Bool { !addedLinks.isEmpty }
    var removesLink: Bool { !removedLinks.isEmpty }

    /// Whether another change may have to wait for it.
    var restricts: Bool { addsDeny || removesAllow || addsLink || removesLink }

    var onlyRemoves: Bool { (removesAllow || removesDeny || removesLink) && !addsAllow && !addsDeny && !addsLink }

    /// Denies are added, then Allows are added, then Allows go, and then Denies. Of two that each need the other first, neither waits.
    func waits(for other: AccessChange) -> Bool {
        let mayHandOver: Bool = (removesAllow || removesLink) && !addsAllow && !addsLink
        return (needs(other) || (mayHandOver && (other.addsAllow || other.addsLink))) && !other.needs(self)
    }

    mutating func formUnion(_ other: AccessChange) {
        addsAllow = addsAllow || other.addsAllow
        removesAllow = removesAllow || other.removesAllow
        addsDeny = addsDeny || other.addsDeny
        removesDeny = removesDeny || other.removesDeny
        addedLinks += other.addedLinks
        removedLinks += other.removedLinks
    }

    private func needs(_ other: AccessChange) -> Bool {
        if other.addsDeny || other.addsLink, addsAllow || addsLink || removesDeny || removesLink { return true }
        return (removesDeny || removesLink) && (other.removesAllow || other.removesLink)
    }
}

extension AccessChange {
    init(of type: String, from former: JSONObject, to wanted: JSONObject) {
        self.init()
        guard Activity.hasStatements(type) else { return }
        let added: Parts = Parts(of: type, in: wanted, beyond: former)
        let removed: Parts = Parts(of: type, in: former, beyond: wanted)
        addsAllow = added.hasAllow
        addsDeny = added.hasDeny
        addedLinks = added.links
        removesAllow = removed.hasAllow
        removesDeny = removed.hasDeny
        removedLinks = removed.links
    }

    /// What one set of properties has, and another lacks.
    private struct Parts {
        let hasAllow: Bool
        let hasDeny: Bool
        let links: [JSONValue]

        init(of type: String, in properties: JSONObject, beyond other: JSONObject) {
            func additions(to names: [String]) -> [JSONValue] {
                names.flatMap { (name: String) -> [JSONValue] in
                    let known: [JSONValue] = other[name]?.elements ?? []
                    return (properties[name]?.elements ?? []).filter { $0 != "" && !known.contains($0) }
                }
            }
            func differs(in names: [String]) -> Bool { !additions(to: names).isEmpty }
            let isPolicy: Bool = Activity.grantsAccess(type)
            // All statements of a policy are new to a new holder.
            let hasNewHolder: Bool = isPolicy && differs(in: Placement.holderLists)
            let known: [JSONValue] = JSONValue.object(other).statements
            let all: [JSONValue] = JSONValue.object(properties).statements
            let different: [JSONValue] = all.filter { (statement: JSONValue) -> Bool in
                !known.contains { PropertyShape.document.matches(statement, $0) }
            }
            let own: [JSONValue] = hasNewHolder ? all : different
            // A permission has its one Allow in its properties.
            let isPermission: Bool = isPolicy && all.isEmpty && properties["Action"] != nil
            hasAllow =
                own.contains { $0.denyStatements.isEmpty } || (isPermission && differs(in: ["Action", "Principal"]))
            hasDeny = own.contains { !$0.denyStatements.isEmpty } || differs(in: [Entry.boundary])
            links = isPolicy ? [] : additions(to: AccessChange.links)
        }
    }
}

extension Entry {
    /// What its rollback does.
    var undoing: AccessChange {
        AccessChange(of: type, from: latest.properties, to: role == .new ? [:] : earliest.properties)
    }

    /// Whether it allows more than it should, if it is not restored or deleted.
    func mayKeepAllow(inRollback isRollingBack: Bool) -> Bool {
        guard role != .current else { return isRollingBack && (undoing.removesAllow || undoing.removesLink) }
        return type.hasSuffix("Policy") && AccessChange(of: type, from: latest.properties, to: [:]).removesAllow
    }

    /// Whether it is a policy without a Deny.
    var onlyAllows: Bool { type.hasSuffix("Policy") && !denies }
}

extension JSONValue {
    var elements: [JSONValue] { array ?? [self] }

    /// Those of all policies within this value.
    var statements: [JSONValue] {
        guard let object else { return (array ?? []).flatMap(\.statements) }
        return object["Effect"] == nil ? object.members.flatMap(\.value.statements) : [self]
    }
}
