import AWSWire
import Authorization
import EventModel
import Router
import SansIO
import Scheduler

/// Operations on groups of schedules, and on their tags (spec: control §5.2).
extension ScheduleService {
    private static let place = "/schedule-groups/{Name}"

    func addGroupOperations() {
        add("CreateScheduleGroup", RESTBinding("POST", Self.place)) { [unowned self] call, answer throws(AWSError) in
            try createGroup(call, answer)
        }
        add("GetScheduleGroup", RESTBinding("GET", Self.place)) { [unowned self] call, answer throws(AWSError) in
            var checker = ConstraintChecker(call.input)
            let address = try authorise(call, "scheduler:GetScheduleGroup", on: group(call, &checker))
            let found = try existingGroup(address.group, region: address.region, of: address.account)
            answer(.success(found.description(at: address, epoch: router.catalog.state.epoch)))
        }
        let token = [WireMember("ClientToken", as: "clientToken")]
        add("DeleteScheduleGroup", RESTBinding("DELETE", Self.place, query: token)) {
            [unowned self] call, answer throws(AWSError) in
            var checker = ConstraintChecker(call.input)
            _ = Self.token(&checker)
            let address = try authorise(call, "scheduler:DeleteScheduleGroup", on: group(call, &checker))
            // The schedules of the group go, too.
            let members = ScheduleAddress(
                region: address.region,
                account: address.account,
                group: address.group,
                name: "*"
            )
            try authorise(call, "scheduler:DeleteSchedule", on: router.resources.schedule(members))
            driver.deleteGroup(address.group, region: address.region, account: address.account) { result in
                answer(result.answer { [:] })
            }
        }
        let page = [WireMember("NamePrefix"), WireMember("MaxResults", .literal), WireMember("NextToken")]
        add("ListScheduleGroups", RESTBinding("GET", "/schedule-groups", query: page)) {
            [unowned self] call, answer throws(AWSError) in answer(.success(try listGroups(call)))
        }
    }

    /// The group that a request names, as the address of a schedule without a name.
    private func group(
        _ call: APICall,
        _ checker: inout ConstraintChecker
    ) throws(AWSError) -> Resolved<ScheduleAddress> {
        let name = checker.string("Name", required: true, length: 1...64, pattern: .schedule) ?? ""
        try checker.finish()
        let address = ScheduleAddress(region: call.region, account: call.caller.account, group: name, name: "")
        return router.resources.scheduleGroup(address)
    }

    func existingGroup(_ name: String, region: String, of account: AccountID) throws(AWSError) -> ScheduleGroup {
        guard let group = driver.group(name, region: region, account: account) else { throw .missingGroup(name) }
        return group
    }

    private func createGroup(_ call: APICall, _ answer: @escaping (APIResult) -> Void) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        let list = TagList(&checker, tooMany: .tooManyGroupTags)
        let token = Self.token(&checker)
        let resolved = try group(call, &checker)
        let context = list.tags.requestContext
        let address = try authorise(call, "scheduler:CreateScheduleGroup", on: resolved, context: context)
        if !list.tags.isEmpty { try authorise(call, "scheduler:TagResource", on: resolved, context: context) }
        let tags = try list.checked()
        guard address.group != ScheduleAddress.defaultGroup else {
            throw AWSError(ScheduleFault.groupExists(address.group))
        }
        driver.createGroup(
            address.group,
            region: address.region,
            account: address.account,
            tags: tags,
            token: token
        ) { result in
            answer(result.answer { _ in ["ScheduleGroupArn": .string(address.groupARN)] })
        }
    }

    private func listGroups(_ call: APICall) throws(AWSError) -> JSONObject {
        var checker = ConstraintChecker(call.input)
        let prefix = checker.string("NamePrefix", length: 1...64, pattern: .schedule)
        let page = try Page(&checker, limit: "MaxResults")
        try checker.finish()
        try authorise(call, "scheduler:ListScheduleGroups")
        let account = call.caller.account
        let (names, token) = page.cut(driver.groupNames(region: call.region, account: account), prefix: prefix)
        let groups = names.compactMap { name -> JSONValue? in
            let address = ScheduleAddress(region: call.region, account: account, group: name, name: "")
            let group = driver.group(name, region: call.region, account: account)
            return group.map { .object($0.description(at: address, epoch: router.catalog.state.epoch)) }
        }
        var output: JSONObject = ["ScheduleGroups": .array(groups)]
        output.put("NextToken", token)
        return output
    }
}

/// Tags, which only groups have (spec: control §3.5, §5.2).
extension ScheduleService {
    func addTagOperations() {
        let place = "/tags/{ResourceArn}"
        add("TagResource", RESTBinding("POST", place)) { [unowned self] call, answer throws(AWSError) in
            var checker = ConstraintChecker(call.input)
            let list = TagList(&checker, required: true, tooMany: .tooManyGroupTags)
            let resolved = try taggedGroup(&checker)
            let context = list.tags.requestContext
            let address = try authorise(call, "scheduler:TagResource", on: resolved, context: context)
            try changeTags(of: address, set: try list.checked(), remove: [], answer)
        }
        let keys = [WireMember("TagKeys", .list(.text))]
        add("UntagResource", RESTBinding("DELETE", place, query: keys)) {
            [unowned self] call, answer throws(AWSError) in
            var checker = ConstraintChecker(call.input)
            let keys = checker.strings("TagKeys", required: true, length: 0...200, element: 1...128) ?? []
            let resolved = try taggedGroup(&checker)
            let context = [("aws:TagKeys", keys)]
            let address = try authorise(call, "scheduler:UntagResource", on: resolved, context: context)
            try changeTags(of: address, set: [], remove: keys, answer)
        }
        add("ListTagsForResource", RESTBinding("GET", place)) { [unowned self] call, answer throws(AWSError) in
            var checker = ConstraintChecker(call.input)
            let address = try authorise(call, "scheduler:ListTagsForResource", on: taggedGroup(&checker))
            let group = try existingGroup(address.group, region: address.region, of: address.account)
            let tags = group.tags.map { JSONValue.object(["Key": .string($0.key), "Value": .string($0.value)]) }
            answer(.success(["Tags": .array(tags)]))
        }
    }

    private func taggedGroup(_ checker: inout ConstraintChecker) throws(AWSError) -> Resolved<ScheduleAddress> {
        let text = checker.string("ResourceArn", required: true, length: 1...1_011, pattern: .scheduleGroupARN) ?? ""
        try checker.finish()
        guard let arn = ARN(text), let account = AccountID(arn.account) else {
            throw .validation("Provided Arn is not in correct format.")
        }
        let name = String(arn.resource.dropFirst("schedule-group/".count))
        let address = ScheduleAddress(region: arn.region, account: account, group: name, name: "")
        return router.resources.scheduleGroup(address)
    }

    private func changeTags(
        of address: ScheduleAddress,
        set: [Tag],
        remove: [String],
        _ answer: @escaping (APIResult) -> Void
    ) throws(AWSError) {
        let group = try existingGroup(address.group, region: address.region, of: address.account)
        guard group.tags.merging(set, removing: remove).count <= TagList.maximumTags else {
            throw .tooManyGroupTags
        }
        driver.changeTags(of: address.group, region: address.region, account: address.account) { tags in
            tags.merging(set, removing: remove)
        } completion: { result in
            answer(result.answer { [:] })
        }
    }
}

extension ScheduleGroup {
    /// What GetScheduleGroup shows. The group `default` is as old as the store, like the bus `default`.
    fileprivate func description(at address: ScheduleAddress, epoch: Timestamp) -> JSONObject {
        [
            "Arn": .string(address.groupARN), "Name": .string(address.group),
            "State": isDeleting ? "DELETING" : "ACTIVE", "CreationDate": max(created, epoch).jsonSeconds,
            "LastModificationDate": max(modified, epoch).jsonSeconds,
        ]
    }
}
