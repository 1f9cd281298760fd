import EventModel
import SansIO
import StackCalls
import StackResources

/// Reads the selected resources through their types, and follows them to what they use and to where their events go.
struct AccountReader {
    let site: ResourceSite
    let caller: ReadOnlyCaller
    let request: ExportRequest
    let listing: AccountListing
    let remarks: RemarkList

    private(set) var inventory: Inventory = Inventory()
    /// What the request's buses and names have selected.
    private(set) var selected: [ResourceAddress] = []
    private var pending: [ResourceAddress] = []
    /// The buses that are exported with all their rules and archives.
    private var wholeBuses: Set<TextKey> = []
    /// The pipes that read each queue; nil until a queue is exported.
    private var readers: [ResourceAddress: [ResourceAddress]]?

    /// `site` calls through `caller`.
    init(site: ResourceSite, caller: ReadOnlyCaller, request: ExportRequest, remarks: RemarkList) {
        self.site = site
        self.caller = caller
        self.request = request
        self.remarks = remarks
        listing = AccountListing(site: site, remarks: remarks)
    }

    mutating func read() throws(CallFailure) {
        try select()
        pending += selected
        while let address = pending.popLast() {
            guard inventory.resources[address] == nil, inventory.gaps[address] == nil else { continue }
            try visit(address)
        }
    }

    private mutating func select() throws(CallFailure) {
        let buses: [String] = try listing.buses()
        for bus in buses + (listing.hasRefusal ? request.buses : [])
        where request.selects(bus) || request.buses.contains(bus) {
            selected.append(ResourceAddress(.bus, bus))
            try add(wholeBus: bus)
        }
        if request.origin == .busbar { try selectRetained() }
        guard request.selectsEverything || !request.names.isEmpty else { return }
        for bus in buses where !request.names.isEmpty {
            selected += try rules(on: bus) { [request] in request.selects($0) }
        }
        for archive in try listing.archives() {
            let bus: String? = ResourceAddress(arn: archive.field("EventSourceArn"), at: site)?.name
            let name: String = archive.field("ArchiveName")
            if request.selects(name, in: bus) { selected.append(ResourceAddress(.archive, name)) }
        }
        selected += try listing.schedules().filter { [request] in request.selects($0.name, in: $0.parent) }
        selected += try listing.others().filter { [request] in request.selects($0.name) }
    }

    private mutating func selectRetained() throws(CallFailure) {
        for bus in try listing.retainedBuses() where request.selects(bus.name) || request.buses.contains(bus.name) {
            selected.append(bus)
            if !request.excepts(bus.name) { pending += try listing.subscribers(of: bus) }
        }
        guard request.selectsEverything || !request.names.isEmpty else { return }
        selected += try listing.subscribers().filter { [request] in request.selects($0.name) }
    }

    private mutating func add(wholeBus bus: String) throws(CallFailure) {
        let address: ResourceAddress = ResourceAddress(.bus, bus)
        guard !request.excepts(bus), wholeBuses.insert(TextKey(bus)).inserted else { return }
        if inventory.resources[address] == nil, inventory.gaps[address] == nil { try visit(address) }
        guard inventory.gaps[address] != .absent || bus.containsBytes(of: "/") else { return }
        pending += try rules(on: bus) { _ in true }
        for archive in try listing.archives() {
            guard ResourceAddress(arn: archive.field("EventSourceArn"), at: site) == address else { continue }
            pending.append(ResourceAddress(.archive, archive.field("ArchiveName")))
        }
    }

    /// Without the managed rules.
    private func rules(on bus: String, where isWanted: (String) -> Bool) throws(CallFailure) -> [ResourceAddress] {
        var found: [ResourceAddress] = []
        for rule in try listing.rules(on: bus) where isWanted(rule.field("Name")) {
            let address: ResourceAddress = ResourceAddress(.rule, rule.field("Name"), in: bus)
            if rule.field("ManagedBy").isEmpty {
                found.append(address)
            } else if address.name.hasBytePrefix("Events-Archive-") {
                remarks.add(.leftOut, address.title, "An archive manages this rule, and creates it again.")
            } else {
                remarks.add(.leftOut, address.title, "This rule is managed by \(rule.field("ManagedBy")).")
            }
        }
        return found
    }

    private mutating func visit(_ address: ResourceAddress) throws(CallFailure) {
        inventory.gaps[address] = .supplied
        guard !request.excepts(address.name) else {
            return remarks.add(.leftOut, address.title, "It is excepted. If the template names it, create it first.")
        }
        var resource: FoundResource?
        do throws(CallFailure) {
            resource = try describe(address)
        } catch {
            return try remarks.note(error, hiding: address.title)
        }
        guard var found = resource else {
            if !address.isDefault { inventory.gaps[address] = .absent }
            return
        }
        let policy: JSONObject = found.properties["Policy"]?.object ?? [:]
        found.properties["Policy"] = nil
        if address.isDefault { noteSettings(ofDefault: found) } else { try keep(found) }
        guard inventory.gaps[address] != .absent else { return }
        if address.kind == .bus { try keep(statementsOf: policy, on: address.name) }
        if address.kind == .queue { try follow(queue: found) }
        if address.kind == .retainedBus {
            let policy: ResourceAddress = ResourceAddress(.retainedPolicy, address.name)
            try keep(policy: policy, foundBy: ["EventBusArn": .string(found.reference)])
        }
    }

    /// Nil, with a remark, if the resource does not exist or belongs to another owner.
    private func describe(_ address: ResourceAddress) throws(CallFailure) -> FoundResource? {
        let spec: ResourceSpec = ResourceSpec(owner: "", properties: address.key)
        defer {
            for denial in caller.takeDenials() {
                let part: String = address.kind == .managedPolicy ? "holders" : "tags"
                remarks.add(.unread, "the \(part) of the \(address.title)", denial.message)
            }
        }
        guard let live = try address.kind.type.read(spec, identity: nil, at: site) else {
            if address.kind == .queue { try listing.confirmAbsence(ofQueue: address) }
            let reason: String = "It is named by another resource, but does not exist in the source account."
            if !address.isDefault { remarks.add(.leftOut, address.title, reason) }
            return nil
        }
        if address.kind == .rule, let creator = caller.description["CreatedBy"]?.string, creator != site.account {
            remarks.add(.leftOut, address.title, "The account \(creator) keeps this rule, and must put it again.")
            return nil
        }
        if address.kind.hasRandomARN, caller.description["Paused"] == true {
            remarks.add(.attention, address.title, "It is paused, and its copy is not.")
        }
        let arn: JSONValue? = live.identity.attributes["Arn"] ?? live.identity.attributes["PolicyArn"]
        var found: FoundResource = FoundResource(address: address, properties: live.properties)
        found.arn = arn?.string ?? (address.kind.hasRandomARN ? live.identity.reference : "")
        found.reference = live.identity.reference
        return found
    }

    private mutating func keep(_ found: FoundResource) throws(CallFailure) {
        guard let resource = PropertyAdapter(site: site, request: request, remarks: remarks).adapted(found) else {
            inventory.gaps[found.address] = .absent
            return
        }
        inventory.gaps[found.address] = nil
        inventory.resources[found.address] = resource
        let site: ResourceSite = site
        pending += (resource.links + resource.principals).compactMap { ResourceAddress(arn: $0, at: site) }
        if let container = found.address.container { pending.append(container) }
        for receiver in resource.receivers(at: site) {
            pending.append(receiver)
            if receiver.kind == .bus { try add(wholeBus: receiver.name) }
            if receiver.kind == .retainedBus, !request.excepts(receiver.name) {
                pending += try listing.subscribers(of: receiver)
            }
            if receiver.kind == .logGroup, found.address.kind == .rule { pending += try listing.logPolicies() }
        }
    }

    /// Each statement is a resource, because the default bus is none, and because a statement may name a role that names the bus.
    private mutating func keep(statementsOf policy: JSONObject, on bus: String) throws(CallFailure) {
        for (index, value) in policy.values(at: "Statement").enumerated() {
            var statement: JSONObject = value.object ?? [:]
            let sid: String = statement["Sid"]?.string ?? ""
            let isUsable: Bool = sid.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0)) }
            var id: String = isUsable && (1...64).contains(sid.count) ? sid : "Statement\(index + 1)"
            while inventory.resources[ResourceAddress(.busStatement, id, in: bus)] != nil {
                id = "\(id.prefix(50))-\(index)"
            }
            statement["Sid"] = nil
            let properties: JSONObject = [
                "EventBusName": .string(bus), "StatementId": .string(id), "Statement": .object(statement),
            ]
            try keep(FoundResource(address: ResourceAddress(.busStatement, id, in: bus), properties: properties))
        }
    }

    private mutating func keep(policy address: ResourceAddress, foundBy key: JSONObject) throws(CallFailure) {
        var policy: LiveResource?
        do throws(CallFailure) {
            policy = try address.kind.type.read(ResourceSpec(owner: "", properties: key), identity: nil, at: site)
        } catch {
            try remarks.note(error, hiding: address.title)
        }
        if let policy { try keep(FoundResource(address: address, properties: policy.properties)) }
    }

    private mutating func follow(queue: FoundResource) throws(CallFailure) {
        let policy: ResourceAddress = ResourceAddress(.queuePolicy, queue.address.name)
        try keep(policy: policy, foundBy: ["Queues": .array([.string(queue.reference)])])
        if readers == nil {
            var found: [ResourceAddress: [ResourceAddress]] = [:]
            for pipe in try listing.pipes() {
                guard let source = ResourceAddress(arn: pipe.field("Source"), at: site) else { continue }
                found[source, default: []].append(ResourceAddress(.pipe, pipe.field("Name")))
            }
            readers = found
        }
        pending += readers?[queue.address] ?? []
    }

    private func noteSettings(ofDefault resource: FoundResource) {
        let settings: JSONObject = resource.address.kind.type.schema.withoutDefaults(resource.properties)
        for setting in settings.members where setting.key != "Name" {
            let reason: String = "Every account has its own default bus and group, whose settings no template has."
            remarks.add(.leftOut, "\(setting.key) of the \(resource.address.title)", reason)
        }
    }
}
