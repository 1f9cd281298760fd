import EventModel

extension DenyScene {
    /// A policy as a JSON string, from the fields of its statements.
    static func quotedPolicy(_ statements: String...) -> String {
        let list: String = statements.map { "{\($0)}" }.joined(separator: ",")
        return PipeScene.quoted("{'Version':'2012-10-17','Statement':[\(list)]}")
    }

    /// Gives a bus a policy of one statement, which has these fields and the bus as its resource.
    func setPolicy(ofBus name: String, _ fields: String) {
        let policy: String = Self.quotedPolicy("\(fields),'Resource':'\(arn("events", "event-bus/\(name)"))'")
        root("events:PutPermission", "'EventBusName':'\(name)','Policy':\(policy)")
    }

    /// The response to a call, as text.
    func responseText(_ name: String, _ fields: String = "", asRoot: Bool = false) throws -> String {
        let output: JSONObject? = try call(name, fields, asRoot: asRoot).get()
        return JSONValue.object(output ?? [:]).text
    }
}
