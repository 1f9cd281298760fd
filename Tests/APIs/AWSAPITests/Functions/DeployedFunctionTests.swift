import AWSWire
import Accounting
import Assembly
import EventModel
import Functions
import MemoryPorts
import Router
import SansIO
import Testing

@Suite struct DeployedFunctionTests {
    private let scene = DenyScene()
    private var storedBytes: Int { scene.router.ledger[scene.api.accounts[0]].storedBytes }

    @discardableResult
    private func call(_ operation: String, _ fields: String = "'Qualifier':null") -> JSONObject {
        scene.root("lambda:\(operation)", "'FunctionName':'deployed',\(fields)")
    }

    private func error(_ operation: String, _ fields: String = "'Qualifier':null") -> String {
        scene.error("lambda:\(operation)", "'FunctionName':'deployed',\(fields)")
    }

    private func zip(_ size: Int) -> String { "'ZipFile':'\(String(repeating: "AAAA", count: size / 3))'" }

    /// Lets a worker wait, and returns a way to read what it has received.
    private func wait(_ worker: String, _ fields: String = "") -> () -> JSONObject? {
        var received: JSONObject?
        let request =
            "'FunctionName':'deployed','Worker':'\(worker)','TimeoutSeconds':60,'WaitSeconds':20,'StartSeconds':30"
        scene.begin("lambda:ReceiveInvocation", request + fields, asRoot: true) { received = try? $0.get() }
        return { received }
    }

    private func invoke(_ qualifier: String = "", then: @escaping () -> Void = {}) {
        scene.begin("lambda:Invoke", "'FunctionName':'deployed\(qualifier)'", asRoot: true) { _ in then() }
    }

    @Test func inspectionShowsWorkersAndFailures() throws {
        let inspect = { (operation: String, field: String) in
            scene.root("inspect:\(operation)", "'function':'deployed'")[field]?.array?.compactMap(\.object) ?? []
        }
        let (received, _) = (wait("a"), wait("b"))
        invoke()
        let workers = inspect("ListFunctionWorkers", "workers")
        let id = try #require(received()?["RequestId"]?.string)
        #expect(
            workers.map { $0["name"]?.string } == ["a", "b"] && workers.map { $0["requestId"]?.string } == [id, nil]
        )
        call("ReportInvocation", "'Worker':'a','RequestId':'\(id)','Error':'{}'")
        let failure = try #require(inspect("PeekFunctionFailures", "failures").first)
        #expect(failure["requestId"]?.string == id && failure["worker"] == "a" && failure["version"] == "$LATEST")
        #expect(scene.error("inspect:ListFunctionWorkers", "'function':'none'").contains("does not exist"))
    }

    @Test func onlyAChangeMakesANewVersion() {
        #expect(call("PublishVersion")["Version"] == "1")
        call("UpdateFunctionConfiguration", "'Timeout':3")
        #expect(call("UpdateFunctionCode", "\(zip(3)),'Publish':true")["Version"] == "1")
        call("UpdateFunctionConfiguration", "'Timeout':9")
        #expect(call("PublishVersion")["Version"] == "2")
        #expect(call("GetFunctionConfiguration", "'Qualifier':'1'")["Timeout"] == 3)
        call("DeleteFunction", "'Qualifier':'2'")
        #expect(call("PublishVersion")["Version"] == "3")
        #expect(error("PublishVersion", "'RevisionId':'old'").contains("does not match"))
        let marker = call("ListVersionsByFunction", "'MaxItems':2")["NextMarker"]?.string ?? ""
        #expect(
            call("ListVersionsByFunction", "'Marker':'\(marker)'")["Versions"]?.array?.map { $0.object?["Version"] }
                == ["3"]
        )
    }

    @Test func codeCountsUntilItsLastVersionIsDeleted() {
        scene.router.ledger.apply([scene.api.accounts[0]: [.storedMegabytes: 1]])
        call("UpdateFunctionCode", "\(zip(600_000)),'Publish':true")
        #expect(error("UpdateFunctionCode", zip(600_003)).contains("storedMegabytes"))
        call("UpdateFunctionCode", zip(30))
        #expect(storedBytes == 600_030)
        call("CreateAlias", "'Name':'live','FunctionVersion':'1'")
        #expect(error("DeleteFunction", "'Qualifier':'1'").contains("[live]"))
        call("DeleteAlias", "'Name':'live'")
        call("DeleteFunction", "'Qualifier':'1'")
        #expect(storedBytes == 30)
        // The function is deleted while its code is being written.
        scene.begin("lambda:UpdateFunctionCode", "'FunctionName':'deployed',\(zip(300_000))", asRoot: true) { _ in }
        call("DeleteFunction")
        #expect(storedBytes == 0)
    }

    @Test func runningAFunctionGrantsNeitherItsCodeNorItsRole() {
        var actions = "'lambda:RunFunction'"
        for missing in ["lambda:GetFunction", "iam:PassRole"] {
            scene.permit("{'Effect':'Allow','Action':[\(actions)],'Resource':'*'}")
            #expect(error("LaunchFunction").contains(missing))
            actions += ",'\(missing)'"
        }
        let resources = "['\(scene.arn("lambda", "function:deployed"))','\(scene.role)']"
        scene.permit("{'Effect':'Allow','Action':[\(actions)],'Resource':\(resources)}")
        #expect(error("LaunchFunction") == "")
    }

    @Test func aWorkerLearnsWhereTheAdminAPIIsOpen() {
        #expect(call("LaunchFunction")["OpenAdminOn"] == nil)
        scene.api.parts.functions.workers.machineWithOpenAdmin = { "node-1" }
        #expect(call("LaunchFunction")["OpenAdminOn"] == "node-1")
    }

    @Test func aWorkerWithTheVersionReadyIsPreferredAndGetsNoTimeToStart() {
        call("PublishVersion")
        call("CreateAlias", "'Name':'live','FunctionVersion':'1'")
        let id = call("LaunchFunction", "'Version':'1'")["LaunchId"]?.string ?? ""
        let (cold, warm) = (wait("cold"), wait("warm", ",'Ready':'\(id)'"))
        var lost: [String] = []
        invoke(":live") { lost.append("warm") }
        invoke { lost.append("cold") }
        #expect(warm()?["Version"] == "1" && cold()?["Version"] == "$LATEST")
        scene.api.shard.advance(by: .seconds(10))
        #expect(lost == ["warm"])
        call("BeginInvocation", "'Worker':'cold','RequestId':'id','TimeoutSeconds':3")
        scene.api.shard.advance(by: .seconds(10))
        #expect(lost == ["warm", "cold"])
        #expect(error("Invoke", "'Qualifier':'other'").contains("Function not found"))
    }

    @Test func anAliasDividesInvocationsByWeight() throws {
        call("PublishVersion")
        call("UpdateFunctionCode", "\(zip(6)),'Publish':true")
        let alias = "'Name':'live','RoutingConfig':{'AdditionalVersionWeights':{'2':0.2}},'FunctionVersion':"
        for wrong in ["'2'", "'$LATEST'"] { #expect(error("CreateAlias", alias + wrong).contains("two different")) }
        call("CreateAlias", alias + "'1'")
        let live = try #require(
            FunctionReference("deployed:live", region: scene.region, account: scene.api.accounts[0])
        )
        let count = (0..<1_000).count { scene.router.catalog.state.version(live, requestID: "\($0)")?.name == "2" }
        #expect((150...250).contains(count))
    }

    @Test func reservedConcurrencyHoldsInvocationsBack() {
        let (first, second) = (wait("1"), wait("2"))
        call("PutFunctionConcurrency", "'ReservedConcurrentExecutions':0")
        #expect(error("Invoke") == "Rate Exceeded.")
        call("PutFunctionConcurrency", "'ReservedConcurrentExecutions':1")
        invoke()
        invoke()
        #expect(first() != nil && second() == nil)
        call("DeleteFunctionConcurrency")
        #expect(second()?["RequestId"] != nil)
    }

    @Test func aWorkerOfDeployedCodeDoesNotRecreateItsFunction() {
        let received = wait("w")
        call("DeleteFunction")
        #expect(received() == [:])
        _ = wait("w")
        scene.api.shard.run()
        #expect(error("GetFunction").contains("Function not found"))
    }

    @Test func unsupportedSettingsAreRefusedUnlessEmpty() {
        call("UpdateFunctionConfiguration", "'Layers':[],'KMSKeyArn':'','VpcConfig':{'SubnetIds':[]}")
        let variables = { "'Environment':{'Variables':{\($0 as String)}}" }
        for (fields, reason) in [
            ("'Layers':['l']", "support Layers"), ("'Runtime':'java21'", "runtime java21"),
            (variables("'AWS_SESSION_TOKEN':'x'"), "reserved"), (variables("'A=B':'x'"), "a letter"),
            (variables(#"'AB':'\u0000'"#), "null"), (variables(zip(4_000)), "limit is 4096"),
            ("'Role':'\(scene.role)2'", "cannot be assumed by Lambda"),
        ] {
            #expect(error("UpdateFunctionConfiguration", fields).contains(reason), "\(reason)")
        }
    }
}
