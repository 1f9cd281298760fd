import AWSWire
import EventModel
import Testing

/// A harmless value beside a forbidden one does not get it past a policy.
@Suite struct SeveralValuesDenyTests {
    private func put(_ names: [String], in scene: DenyScene) -> String {
        let entries = names.map { "{'Source':'\($0)','DetailType':'\($0)','Detail':'{}'}" }
        switch scene.call("events:PutEvents", "'Entries':[\(entries.joined(separator: ","))]", asRoot: false) {
        case .failure(let error): return error.message
        case .success(let output):
            return output?["FailedEntryCount"]?.integer == 0 ? "" : output?["Entries"]?.text ?? "no response"
        }
    }

    @Test(arguments: ["events:source", "events:detail-type"], ["StringEquals", "StringLike", "StringEqualsIfExists"])
    func aBatchDoesNotHideAnEventFromADeny(key: String, comparison: String) {
        let scene = DenyScene()
        scene.deny("'Action':'events:PutEvents','Resource':'*','Condition':{'\(comparison)':{'\(key)':'bad'}}")
        for names in [["bad"], ["bad", "good"], ["good", "other", "bad"]] {
            #expect(put(names, in: scene).contains("explicit deny"), "\(names)")
        }
        #expect(put(["good", "other"], in: scene) == "")
    }

    @Test func aBatchDoesNotHideAnEventFromTheExceptionOfAnAllow() {
        let scene = DenyScene()
        let condition = "'Condition':{'StringNotEquals':{'events:source':'bad'}}"
        scene.permit("{'Effect':'Allow','Action':'events:PutEvents','Resource':'*',\(condition)}")
        #expect(put(["good", "bad"], in: scene).contains("not authorized"))
        #expect(put(["good", "other"], in: scene) == "")
    }

    @Test(arguments: [
        "'Resource':'arn:aws:events:*:*:event-bus/${events:source}'",
        "'Resource':'arn:aws:events:*:*:event-bus/${events:source, \\u0027none\\u0027}'",
        "'Resource':'*','Condition':{'ForAnyValue:StringEquals':{'events:detail-type':'${events:source}'}}",
    ])
    func aSecondValueOfAVariableDoesNotSwitchADenyOff(fields: String) {
        let scene = DenyScene()
        scene.deny("'Action':'events:PutEvents',\(fields)")
        for names in [["default"], ["default", "good"]] {
            #expect(put(names, in: scene).contains("explicit deny"), "\(names)")
        }
    }

    @Test func aSecondTagDoesNotHideAKeyFromADeny() {
        let scene = DenyScene()
        scene.deny("'Action':'events:TagResource','Resource':'*','Condition':{'StringEquals':{'aws:TagKeys':'bad'}}")
        let tag = { (keys: [String]) in
            let tags = keys.map { "{'Key':'\($0)','Value':'v'}" }.joined(separator: ",")
            let bus = scene.arn("events", "event-bus/b")
            return scene.error("events:TagResource", "'ResourceARN':'\(bus)','Tags':[\(tags)]")
        }
        #expect(tag(["good", "bad"]).contains("explicit deny"))
        #expect(tag(["good", "other"]) == "")
    }
}
