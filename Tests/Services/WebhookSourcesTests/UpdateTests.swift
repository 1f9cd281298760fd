import AWSWire
import Testing

@Suite struct UpdateTests {
    @Test func anUpdateKeepsTheSecretTheReceiptsAndOtherSettings() throws {
        let source = try SourceScene()
        #expect(source.post("{'id':1}").status == 200)
        try source.call("UpdateSource", "'Name':'s','Settings':{'DetailType':'new'}")
        #expect(source.post("{'id':2}").status == 200)
        source.crash()
        #expect(source.post("{'id':1}").text.contains("duplicate"))
        #expect(source.post("{'id':3}").status == 200)
        for _ in 0..<2 { try source.call("UpdateSource", "'Name':'s','ResetSettings':['DetailType']") }
        #expect(source.post("{'id':4}").status == 200)
        let events = Set(source.events())
        #expect(events.count == 4 && events.count { $0.contains("'new'") } == 2)
    }

    @Test func idsOfAnotherFieldAreNoDuplicates() throws {
        let source = try SourceScene()
        #expect(source.post("{'id':1}").text.contains("accepted"))
        try source.call("UpdateSource", "'Name':'s','Settings':{'IdFrom':'$.number'}")
        #expect(source.post("{'number':1}").text.contains("accepted"))
        #expect(source.post("{'number':1}").text.contains("duplicate"))
    }

    @Test(arguments: ["RotateSourceSecret", "UpdateSource"])
    func aChangeAuthorizedForFormerSettingsFails(operation: String) throws {
        let source = try SourceScene()
        let finish = try source.beginCall("UpdateSource", "'Name':'s','Settings':{'Sources':['other']}")
        let error = #expect(throws: AWSError.self) { try source.call(operation, "'Name':'s'") }
        #expect(error?.message.contains("Another call") == true)
        try finish()
    }

    @Test(arguments: [
        ("'ResetSettings':['Header']", "needs the Header"), ("'ResetSettings':['Heder']", "no setting"),
        ("'ResetSettings':['Header'],'Settings':{'Header':'x'}", "both"), ("'EventBusName':'none'", "does not exist"),
        ("'Settings':{'Sources':['aws.s3']}", "Only the kinds"),
        ("'Settings':{'SecretEncoding':'base64'}", "rotate it"),
    ])
    func unusableUpdatesAreRefused(fields: String, message: String) throws {
        let source = try SourceScene("hmac", "'Header':'h'")
        try source.call("RotateSourceSecret", "'Name':'s','Secret':'this is not in Base64!'")
        let error = #expect(throws: AWSError.self) { try source.call("UpdateSource", "'Name':'s',\(fields)") }
        #expect(error?.message.contains(message) == true)
    }
}
