import AWSWire
import Authorization
import EventModel
import Router
import SansIO
import Scheduler

/// Operations on groups of schedules, and on their tags (spec: control §5.2).
extension ScheduleService {
    private static let place = "/schedule-groups/{Name}"

    private static let tags: TagDialect = {
        var dialect = TagDialect(tooMany: .tooManyGroupTags)
        dialect.maximumKeys = 200
        return dialect
    }()

    var groupOperations: [DeclaredOperation] {
        // A group is the address of a schedule without a name.
        let group = Resolver(["schedule-group"], field: "Name", length: 1...64, pattern: .schedule) {
            [router] name, call in
            router.resources.scheduleGroup(
                ScheduleAddress(region: call.region, account: call.caller.account, group: name, name: "")
            )
        }
        let deletion = RESTBinding(
            "DELETE",
            Self.place,
            query: [
                WireMember("ClientToken", as: "clientToken"), WireMember("OnlyIfEmpty", as: "onlyIfEmpty", .literal),
            ]
        )
        let page = [WireMember("NamePrefix"), WireMember("MaxResults", .literal), WireMember("NextToken")]
        let listing = RESTBinding("GET", "/schedule-groups", query: page)
        return [
            AWSOperation("CreateScheduleGroup", on: group, audit: .change("Name Tags"), rest: .init("POST", Self.place))
            {
                (Self.tags.read(&$0), Self.token(&$0))
            }
            .tagging(as: "scheduler:TagResource") { $0.fields.0 }.run(createGroup),
            AWSOperation("GetScheduleGroup", on: group, audit: .read, rest: RESTBinding("GET", Self.place))
                .returning { [self] request throws(AWSError) in
                    try existingGroup(request.address).description(
                        at: request.address,
                        epoch: router.catalog.state.epoch
                    )
                },
            AWSOperation(
                "DeleteScheduleGroup",
                on: group,
                audit: .change("Name"),
                rest: deletion,
                decode: Self.onlyIfEmpty
            )
            .requiring("scheduler:DeleteSchedule", on: "schedule") { [router] request in
                // The schedules of the group go, too.
                var members = request.address
                members.name = "*"
                return router.resources.schedule(members).resource
            }
            .run(deleteGroup),
            AWSOperation("ListScheduleGroups", on: .account, audit: .read, rest: listing) { input throws(AWSError) in
                (input.string("NamePrefix", length: 1...64, pattern: .schedule), try Page(&input, Self.pages))
            }
            .returning(listGroups),
        ]
    }

    func existingGroup(_ address: ScheduleAddress) throws(AWSError) -> ScheduleGroup {
        let group = driver.group(address.group, region: address.region, account: address.account)
        guard let group else { throw .missingGroup(address.group) }
        return group
    }

    private static func onlyIfEmpty(_ input: inout ConstraintChecker) -> Bool {
        _ = token(&input)
        return input.bool("OnlyIfEmpty") == true
    }

    private func deleteGroup(_ request: Request<ScheduleAddress, Bool>, _ answer: @escaping Respond) {
        let address: ScheduleAddress = request.address
        guard request.fields else {
            return driver.deleteGroup(address.group, region: address.region, account: address.account) {
                answer($0.answer { [:] })
            }
        }
        driver.deleteGroupIfEmpty(address.group, region: address.region, account: address.account) { result in
            guard case .success(false) = result else { return answer(result.map { _ in }.answer { [:] }) }
            answer(.failure(AWSError(.scheduleConflict, "The group still has schedules. Delete them first.")))
        }
    }

    private func createGroup(_ request: Request<ScheduleAddress, (TagList, String?)>, _ answer: @escaping Respond)
        throws(AWSError)
    {
        let (address, tags, token) = (request.address, request.fields.0.tags, request.fields.1)
        guard address.group != ScheduleAddress.defaultGroup else { throw AWSError(ScheduleFault.defaultGroup) }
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

    private func listGroups(_ request: Request<AccountID, (String?, Page)>) -> JSONObject? {
        let (account, region, (prefix, page)) = (request.address, request.call.region, request.fields)
        return page.output("ScheduleGroups", driver.groupNames(region: region, account: account), prefix: prefix) {
            name in
            let address = ScheduleAddress(region: region, account: account, group: name, name: "")
            return try? existingGroup(address).description(at: address, epoch: router.catalog.state.epoch)
        }
    }
}

/// Tags, which only groups have (spec: control §3.5, §5.2).
extension ScheduleService {
    var tagOperations: [DeclaredOperation] {
        let (path, tags) = ("/tags/{ResourceArn}", Self.tags)
        let (adding, listing) = (RESTBinding("POST", path), RESTBinding("GET", path))
        let removal = RESTBinding("DELETE", path, query: [WireMember("TagKeys", .list(.text))])
        let group = Resolver(
            ["schedule-group"],
            field: "ResourceArn",
            length: 1...1_011,
            pattern: .scheduleGroupARN,
            resolve: taggedGroup
        )
        let audit = AuditRule.change("ResourceArn Tags TagKeys")
        return [
            AWSOperation("TagResource", on: group, audit: audit, rest: adding, decode: tags.additions)
                .addingTags().run(changeTags),
            AWSOperation("UntagResource", on: group, audit: audit, rest: removal, decode: tags.removals)
                .removingTags().run(changeTags),
            AWSOperation("ListTagsForResource", on: group, audit: .read, rest: listing)
                .returning { request throws(AWSError) in
                    ["Tags": tags.json(try self.existingGroup(request.address).tags)]
                },
        ]
    }

    private func taggedGroup(_ text: String, _: APICall) throws(AWSError) -> Resolved<ScheduleAddress> {
        guard let arn = ARN(text), let account = AccountID(arn.account) else {
            throw .validation("Provided Arn is not in correct format.")
        }
        let name = String(arn.resource.dropFirst("schedule-group/".count))
        let address = ScheduleAddress(region: arn.region, account: account, group: name, name: "")
        return router.resources.scheduleGroup(address)
    }

    private func changeTags(_ request: Request<ScheduleAddress, TagEdit>, _ answer: @escaping Respond) throws(AWSError)
    {
        let (address, edit) = (request.address, request.fields)
        guard edit.apply(to: try existingGroup(address).tags).count <= TagList.maximumTags else {
            throw .tooManyGroupTags
        }
        driver.changeTags(of: address.group, region: address.region, account: address.account) {
            edit.apply(to: $0)
        } completion: {
            answer($0.answer { [:] })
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
