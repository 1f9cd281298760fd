import AccessReview
import EventModel
import TemplateTree
import Testing

@testable import Rollouts

/// The access that labels and variables give on an edge.
@Suite struct EdgeAccessTests {
    private static let own = "arn:aws:sqs:us-east-1:${edge.account}"
    private let roster: FleetRoster

    init() throws { roster = FleetRoster(accounts: ["shop": [try #require(AccountID("700000000001"))]], connected: []) }

    private func plan(_ sections: String) throws -> FleetPlan {
        let text = "{'name':'shops','variables':{'v':'111111111111'},\(sections)}".replacing("'", with: "\"")
        let template = try FleetTemplate(TemplateNode(JSONValue(parsing: text)))
        var plan = FleetPlan()
        _ = try plan.make(.apply(template, selector: ["role": "shop"], canaries: 1), roster)
        return plan
    }

    private func edit(labels: [String: String?] = [:], variables: [String: String?] = [:]) -> FleetChange {
        .edit(edge: "shop", labels: labels, variables: variables, isInvited: false)
    }

    private static func policy(_ effect: String, _ action: String) -> String {
        "'Policy':{'Statement':[{'Effect':'\(effect)','Principal':{'AWS':'${var.v}'},'Action':'\(action)','Resource':'*'}]}"
    }

    private static func rule(to target: String, _ pattern: String = "a", state: String = "ENABLED") -> String {
        "'rules':[{'Name':'r','State':'\(state)','EventPattern':{'source':['\(pattern)']},'Targets':[{'Id':'t',\(target)}]}]"
    }

    @Test(arguments: [
        ("'buses':[{'Name':'b',\(policy("Allow", "events:PutEvents"))}]", 1, 1),
        ("'queues':[{'QueueName':'q','Attributes':{\(policy("Allow", "sqs:*"))}}]", 1, 1),
        ("'buses':[{'Name':'b',\(policy("Deny", "events:PutEvents"))}]", 0, 1),
        ("'buses':[{'Name':'b${var.v}',\(policy("Deny", "events:PutEvents"))}]", 0, 0),
        (rule(to: "'Arn':'arn:aws:events:us-east-1:${var.v}:event-bus/default'"), 1, 1),
        (rule(to: "'Arn':'arn:aws:sqs:us-east-1:333333333333:q'", "${var.v}"), 1, 1),
        (rule(to: "'Arn':'arn:aws:sqs:us-east-1:333333333333:q'"), 1, 0),
        (rule(to: "'Arn':'arn:aws:sqs:us-east-1:${var.v}:q'", state: "DISABLED"), 0, 0),
        (rule(to: "'Arn':'\(own):q','DeadLetterConfig':{'Arn':'arn:aws:sqs:us-east-1:${var.v}:d'}"), 1, 1),
        (rule(to: "'Arn':'\(own):q${var.v}'", "${var.v}"), 0, 0),
        ("'sources':[{'Name':'s${var.v}','Kind':'bearer','Secret':'${secret.s}'}]", 1, 1),
        ("'destinations':[{'Name':'d','Url':'mqtts://broker.example:8883','Topic':'${var.v}'}]", 1, 1),
    ])
    func onlyWhatReachesOthersIsAGain(sections: String, ofLabel: Int, ofVariable: Int) throws {
        var plan = try plan(sections)
        func gains(_ change: FleetChange) throws -> Int {
            try plan.access(on: "shop", after: change, roster).gains.count
        }
        let label = edit(labels: ["role": "shop"])
        #expect(try gains(label) == ofLabel)
        _ = try plan.make(label, roster)
        #expect(try gains(edit(variables: ["v": "222222222222"])) == ofVariable)
        for change in [label, edit(), edit(labels: ["role": nil]), edit(labels: ["size": "l"], variables: ["w": "1"])] {
            #expect(try gains(change) == 0)
        }
    }
}
