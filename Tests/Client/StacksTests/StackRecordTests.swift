import AWSWire
import Accounting
import Assembly
import Authorization
import EventModel
import MemoryPorts
import PeerProtocol
import Router
import SansIO
import SchedulerAPI
import ServiceKit
import StackCalls
import StackRecords
import StorePorts
import Testing

/// The node's records of stacks (docs/reference/stack-export.md). JSON is written with single quotes.
@Suite struct StackRecordTests {
    private final class Lines: AuditLog {
        var text = ""

        func write(_ line: [UInt8], completion: (() -> Void)?) {
            text += String(decoding: line, as: UTF8.self)
            completion?()
        }
    }

    private let scene: StackScene
    private let account = StackScene.id(StackScene.first)

    init() throws { scene = try StackScene() }

    private func json(_ fields: String) -> String {
        String(decoding: "{\(fields)}".utf8.map { $0 == UInt8(ascii: "'") ? UInt8(ascii: "\"") : $0 }, as: UTF8.self)
    }

    private func claim(_ version: Int, by token: String = "a", lease: Int = 30, name: String = "s") -> String {
        "'Name':'\(name)','ExpectedVersion':\(version),'LeaseToken':'\(token)','LeaseSeconds':\(lease)"
    }

    @discardableResult
    private func put(_ fields: String) throws -> Int {
        try #require(scene.call(.stacks, "PutStack", json(fields))["Version"]?.integer)
    }

    private func get(from other: StackScene? = nil) throws -> JSONObject {
        try (other ?? scene).call(.stacks, "GetStack", json("'Name':'s'"))
    }

    private func lease(at other: StackScene? = nil) throws -> Int? {
        try get(from: other)["Lease"]?.object?["RemainingSeconds"]?.integer
    }

    /// The code and the message of the error; empty after a success.
    private func error(_ operation: String, _ fields: String, as caller: String = StackScene.first) -> String {
        do {
            try scene.call(.stacks, operation, json(fields), as: caller)
            return ""
        } catch {
            return error.description
        }
    }

    private func body(_ bytes: Int) -> String { "'Body':'\(String(repeating: "x", count: bytes))'" }

    @Test func aWriteChangesOnlyWhatItNames() throws {
        let first = try put("\(claim(0)),'Holder':'ann','Summary':'one','Body':'b\\u0000\u{E9}'")
        let created = try get()
        #expect(created["Lease"]?.text == json("'Holder':'ann','RemainingSeconds':30"))
        scene.advance(by: .seconds(5))
        let second = try put(claim(first, lease: 0))
        let released = try get()
        #expect(second > first && released["Version"]?.integer == second && released["Lease"] == nil)
        #expect(released["Body"] == "b\0\u{E9}" && released["UpdatedAt"] == created["UpdatedAt"])
        try put("\(claim(second, by: "b")),'Body':''")
        let emptied = try get()
        #expect(emptied["Body"] == "" && emptied["Summary"] == "one" && emptied["UpdatedAt"] != created["UpdatedAt"])
        #expect(emptied["Lease"]?.object?["Holder"] == "arn:aws:iam::111122223333:root")
        #expect(error("GetStack", "'Name':'s'", as: StackScene.second).hasPrefix("ResourceNotFoundException"))
    }

    @Test func aLeaseKeepsOthersOutUntilItEnds() throws {
        let first = try put("\(claim(0)),'Holder':'ann'")
        scene.advance(by: .milliseconds(29_500))
        let held = "LeaseHeldException: The stack s is being changed by ann, whose lease ends in 1 s."
        for operation in ["PutStack", "DeleteStack"] { #expect(error(operation, claim(first, by: "b")) == held) }
        scene.advance(by: .milliseconds(500))
        let second = try put(claim(first, by: "b", lease: 0))
        // The former holder has lost its place, although the lease is free again.
        for operation in ["PutStack", "DeleteStack"] {
            for version in [0, first, second + 1] { #expect(error(operation, claim(version)).hasPrefix("Conflict")) }
        }
        #expect(error("DeleteStack", claim(second)) == "")
        #expect(error("DeleteStack", claim(second)).hasPrefix("ResourceNotFound"))
        #expect(error("PutStack", claim(second)).hasSuffix("it does not exist."))
    }

    @Test func onlyAnIdenticalWriteCountsAsARepetition() throws {
        let write = "\(claim(0)),'Summary':'one','Body':'two'"
        let version = try put(write)
        scene.advance(by: .seconds(10))
        try scene.restart()
        #expect(try put(write) == version && lease() == 30)
        for other in ["\(claim(0)),'Summary':'One'", "\(claim(0)),'Body':'Two'", claim(0, lease: 0)] {
            #expect(error("PutStack", other).hasPrefix("Conflict"), "\(other)")
        }
        let released = try put(claim(version, lease: 0))
        #expect(try put(claim(version, lease: 0)) == released && lease() == nil)
        for other in [write, claim(version, by: "b", lease: 0)] {
            #expect(error("PutStack", other).hasPrefix("Conflict"), "\(other)")
        }
    }

    @Test func callsSeeTheWriteThatIsInFlight() throws {
        let version = try put("\(claim(0, lease: 0)),'Body':'old'")
        var responses: [String] = []
        scene.store.faults.isStalled = true
        for (index, operation) in ["PutStack", "PutStack", "DeleteStack", "GetStack"].enumerated() {
            let fields = "\(claim(version, by: "t\(index)", lease: 0)),'Body':'new\(index)'"
            let headers = [
                HTTPField("x-amz-target", "BusbarStacks.\(operation)"),
                HTTPField("content-type", "application/x-amz-json-1.1"),
            ]
            let bytes = Array(json(fields).utf8)
            let request = HTTPClientRequest(method: "POST", url: StackScene.endpoint, headers: headers, body: bytes)
            scene.submit(.init(service: .stacks, request: try #require(request)), as: .root(of: account)) {
                responses.append(String(decoding: $0.body, as: UTF8.self))
            }
            scene.advance(by: .milliseconds(10))
        }
        #expect(responses == [])
        scene.store.faults.isStalled = false
        scene.advance(by: .seconds(1))
        #expect(responses.map { $0.contains("ConflictException") } == [false, true, true, false])
        #expect(responses.last?.contains("new0") == true)
    }

    @Test func versionsDoNotRepeatAfterADeletion() throws {
        var versions: [Int] = []
        for round in 0..<8 {
            versions.append(try put(claim(0)))
            #expect(error("DeleteStack", claim(versions[round])) == "")
            guard round == 5 else { continue }
            scene.advance(by: .milliseconds(10))
            try scene.restart()
        }
        #expect(zip(versions, versions.dropFirst()).allSatisfy { $0 < $1 } && versions[7] < 1 << 53)
    }

    @Test(arguments: [3_600, -3_600]) func aLeaseIgnoresTheWallClock(step: Int) throws {
        try put(claim(0))
        scene.advance(by: .seconds(10))
        scene.shard.setClock(forwardBy: .seconds(step))
        #expect(try lease() == 20)
        scene.advance(by: .seconds(5))
        try scene.restart()
        #expect(try lease() == 15)
        scene.advance(by: .seconds(15))
        #expect(try lease() == nil)
    }

    @Test func aMoveTakesTheRestOfALeaseToAnotherClock() throws {
        try put("\(claim(0)),'Body':'kept'")
        scene.advance(by: .seconds(10))
        let leaving = MoveContext(account: account, peer: "west", origin: 1)
        guard case .deferred(let read)? = scene.node.stacks.export(.resources, in: leaving).first,
            case .piece(let piece)? = try scene.wait(read).get().first
        else { throw MoveFault("nothing is exported") }

        let west = try StackScene()
        west.advance(by: .seconds(100))
        func adopt(_ piece: MovePiece, for account: AccountID) throws -> Bool {
            let move = MoveContext(account: account, peer: "east", origin: 1, clockOffset: .seconds(90))
            let result: Result<Void, MoveFault> = try west.wait {
                west.node.stacks.adopt(piece, in: move, completion: $0)
            }
            if case .success = result { return true } else { return false }
        }
        #expect(try !adopt(piece, for: StackScene.id(StackScene.second)))
        #expect(try !adopt(.service(name: "stack", format: 1, [piece.rows[1]]), for: account))
        #expect(try adopt(piece, for: account))
        #expect(try get(from: west) == get() && lease(at: west) == 20)
    }

    @Test func refusedWritesLoseNothing() throws {
        let version = try put("\(claim(0)),'Body':'kept'")
        let before = try get()
        let refusals: [String: String] = [
            "\(claim(version)),'Summary':'\(String(repeating: "\u{E9}", count: 32_769))'": "has 65538 bytes",
            "\(claim(version)),'Body':7": "body must be a string",
            claim(version, lease: 301): "less than or equal to 300",
            claim(version, by: ""): "leaseToken", claim(0, name: "a/b"): "regular expression",
            "'Name':'s','LeaseToken':'a','LeaseSeconds':1": "expectedVersion",
        ]
        for (fields, text) in refusals { #expect(error("PutStack", fields).contains(text), "\(text)") }
        scene.store.faults.isFailing = true
        #expect(error("PutStack", "\(claim(version)),'Body':'lost'").hasPrefix("InternalException"))
        scene.store.faults.isFailing = false
        #expect(try get() == before)
    }

    @Test func anAccountOverItsQuotaCanStillFinishAndDelete() throws {
        var version = try put("\(claim(0)),\(body(1_000))")
        try scene.restart()
        #expect(scene.node.router.ledger[account].storedBytes == 1_000)
        scene.node.router.ledger.apply([account: [.storedMegabytes: 1]])
        scene.node.router.ledger[account].store(1 << 20)
        #expect(error("PutStack", "\(claim(0, name: "new")),\(body(1))").contains("storedMegabytes is 1"))
        for size in [17_000, 16_000, 17_600] { version = try put("\(claim(version)),\(body(size))") }
        #expect(error("PutStack", "\(claim(version)),\(body(18_000))").hasPrefix("LimitExceeded"))
        #expect(error("DeleteStack", claim(version)) == "" && scene.node.router.ledger[account].storedBytes == 1 << 20)
    }

    /// Writes a body if the quota allows it, and returns the version of the record.
    private func resize(_ name: String, _ version: Int, to size: Int) -> Int {
        let stacks = scene.node.stacks
        let key = stacks.table.key(name, of: account, region: StackScene.region)
        var write = StackWrite(StackClaim(expectedVersion: version, token: "a"), leaseSeconds: 0)
        write.body = String(repeating: "x", count: size)
        stacks.put(write, at: key) { _ in }
        scene.advance(by: .milliseconds(10))
        return stacks.table[key]?.version ?? 0
    }

    @Test func aBodyThatWasEmptiedCannotRegrowBeyondTheQuota() throws {
        scene.node.router.ledger.apply([account: [.storedMegabytes: 1]])
        let names = (0..<8).map { "s\($0)" }
        let versions = names.map { resize($0, resize($0, 0, to: 500_000), to: 0) }
        for (name, version) in zip(names, versions) { _ = resize(name, version, to: 500_000) }
        #expect(scene.node.router.ledger[account].storedBytes == 1_000_000)
    }

    @Test func manyBodiesTogetherExceedTheQuotaOnlyALittle() throws {
        let names = (0..<80).map { "s\($0)" }
        var versions = names.map { resize($0, 0, to: 1) }
        for index in 0..<80 {
            if index % 40 == 0 {
                try scene.restart()
                scene.node.router.ledger.apply([account: [.storedMegabytes: 1]])
                scene.node.router.ledger[account].store(1 << 20)
            }
            versions[index] = resize(names[index], versions[index], to: 16_001)
        }
        let usage = scene.node.router.ledger[account]
        #expect(usage.storedBytes == (1 << 20) + 80 + 65 * 16_000)
        // What one body gives back, another one may take.
        _ = resize(names[0], versions[0], to: 1)
        #expect(resize(names[79], versions[79], to: 16_001) != versions[79])
    }

    @Test func theListHasPagesAndTheNumberOfStacksIsLimited() throws {
        let stacks = scene.node.stacks
        for number in 0..<StackRecord.perRegion {
            let write = StackWrite(StackClaim(expectedVersion: 0, token: "a"), leaseSeconds: 0)
            stacks.put(write, at: stacks.table.key("s\(1_000 + number)", of: account, region: StackScene.region)) { _ in
            }
        }
        scene.advance(by: .seconds(1))
        #expect(error("PutStack", claim(0)).hasSuffix("1000 stacks in a region."))
        let token = try scene.call(.stacks, "ListStacks")["NextToken"]?.string ?? ""
        let page = try scene.call(.stacks, "ListStacks", json("'Limit':2,'NextToken':'\(token)'"))["Stacks"]?.array
        #expect(page?.map { $0.object?["Name"]?.string } == ["s1100", "s1101"] && page?[0].object?["Body"] == nil)
    }

    @Test func neitherTheAuditLogNorTheDiskShowsTheContents() throws {
        let lines = Lines()
        scene.node.front.trail = AuditTrail(log: lines, clock: scene.shard, seed: 1)
        let contents = "'Holder':'ann','Summary':'canary','Body':'canary'"
        let version = try put("\(claim(0, by: "canary")),\(contents)")
        let rows = try scene.wait { scene.store.configuration(prefix: "", within: .nodeWithoutLimit, completion: $0) }
        let stored = try rows.get().filter { $0.key.contains("stack/") }.map {
            String(decoding: $0.value, as: UTF8.self)
        }
        #expect(stored.count == 2 && !stored.joined().contains("canary"))
        #expect(try !JSONValue.object(scene.call(.stacks, "ListStacks")).text.contains("Token"))
        #expect(
            error("PutStack", "\(claim(0)),\(contents)") != ""
                && error("DeleteStack", claim(version, by: "canary")) == ""
        )
        for text in ["PutStack", "LeaseHeldException", "DeleteStack", #""holder":"ann""#] {
            #expect(lines.text.contains(text))
        }
        #expect(!lines.text.contains("canary"))
    }

    @Test func noScheduleCanWriteARecord() {
        func refusal(_ operation: String) -> String {
            let name = ARN("arn:aws:scheduler:::aws-sdk:\(operation)").flatMap { OperationName($0) }
            return name.flatMap { scene.node.front.refusal(of: $0) } ?? ""
        }
        #expect(refusal("stacks:putStack") == "No schedule can use the service stacks.")
        #expect(refusal("ec2:stopInstances").contains("sqs") && !refusal("ec2:stopInstances").contains("stacks"))
    }
}
