import ClientCredentials
import Foundation
import NodeSettings
import Offsite
import RetryControl
import SansIO
import TestSupport
import Testing

/// Every kind of bucket keeps the same contract.
@Suite(.serialized) struct BucketTests {
    @Test func inMemory() throws { try Self.checkContract(MemoryBucket(pageSize: 3), objects: 10) }

    @Test(arguments: ["directory", "fake"])
    func withALocalStore(kind: String) throws {
        try Self.withStore([kind]) { try Self.checkContract($0.open(), objects: 10) }
    }

    @Test(
        .enabled(if: TestScale.isLong, "runs with deploy/test --long"),
        .enabled(
            if: !TestScale.isLong || program("minio") != nil && program("seaweedfs") != nil,
            "no MinIO or SeaweedFS: set BUSBAR_MINIO and BUSBAR_SEAWEEDFS, or install micromamba"
        ),
        arguments: ["minio", "seaweedfs"]
    )
    func withARealStore(kind: String) throws {
        try Self.withStore([kind, try #require(Self.program(kind))]) { settings in
            // A page has 1,000 names.
            try Self.checkContract(settings.open(), objects: 1_010, listsSubfolders: kind != "seaweedfs")
            try Self.checkWrongSettings(settings)
        }
    }

    @Test func faultsOfS3AreNeverTakenForResults() throws {
        try Self.withStore(["fake"]) { settings in
            try Self.checkWrongSettings(settings)
            try Self.checkFaults(settings)
            try Self.checkRenewal(settings)
        }
    }

    /// The program of a real store.
    private static func program(_ kind: String) -> String? {
        let name = kind == "minio" ? "minio" : "weed"
        let installed = "\(ProjectRoot.url.path)/.build-tools/\(name)/bin/\(name)"
        let path = ProcessInfo.processInfo.environment["BUSBAR_\(kind.uppercased())"] ?? installed
        return FileManager.default.isExecutableFile(atPath: path) ? path : nil
    }

    /// The store serves until its input ends, so it cannot outlive this process.
    private static func withStore(_ arguments: [String], _ body: (BucketSettings) throws -> Void) throws {
        let folder = try TemporaryFolders.make("busbar-bucket").path
        let input = Pipe()
        let output = Pipe()
        let store = Process()
        store.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        store.arguments = PythonLibrary.command("buckets.py", in: folder) + arguments
        store.standardInput = input
        store.standardOutput = output
        try store.run()
        defer {
            try? input.fileHandleForWriting.close()
            _ = try? output.fileHandleForReading.readToEnd()
        }
        var section = ""
        while !section.hasSuffix("\n") {
            let more = output.fileHandleForReading.availableData
            try #require(!more.isEmpty, "buckets.py has ended")
            section += String(decoding: more, as: UTF8.self)
        }
        try DurableFile.write("encryption: {}\noffsite: \(section)", to: folder + "/node.yaml")
        try body(try #require(try OffsiteSettings.load(from: folder + "/node.yaml")).bucket)
    }

    private static func checkContract(_ bucket: any Bucket, objects: Int, listsSubfolders: Bool = true) throws {
        #expect(try bucket.list(prefix: "").isEmpty && bucket.get("a/none") == nil)
        let many = (0..<objects).map { "e/changes/s/\(10_000 + $0)-x" }
        // In a store with directories, `a/` comes before `a-b`, but not as text.
        let names = (many + ["a-b/c", "a.b", "a/b", "a/c/d", "a0", "e/changes/s-2/1", "e/changes/t/1"]).sorted()
        for name in names + ["a/b"] { try bucket.put(name, Array(name.utf8)) }
        #expect(try bucket.list(prefix: "") == names.map { BucketEntry(name: $0, size: $0.utf8.count) })
        let flat = ["a/b", "e/changes/s/", "e/changes/s/1", "e/changes/s/1000", "none/", "a0/"]
        for prefix in flat + (listsSubfolders ? ["a", "a/", "e/changes/s"] : []) {
            for after in [
                nil, "a", "a-b/c", "a/b", "e/changes/s/", "e/changes/s/10003", many[3] + "-g", many[4],
                "e/changes/s-2/1", "z",
            ] {
                let expected = names.filter { $0.hasPrefix(prefix) && $0 > after ?? "" }
                let found = try bucket.list(prefix: prefix, after: after).map(\.name)
                let isExpected = found == expected
                #expect(isExpected, "'\(prefix)' after \(after ?? "nothing"): \(found.count) of \(expected.count)")
            }
        }
        var large = Array(UInt8(0)...250)
        while large.count < 8_000_000 { large += large }
        for (name, content) in [("empty", []), ("large", large)] {
            try bucket.put(name, content)
            let isEqual = try bucket.get(name) == content
            #expect(isEqual, "\(name)")
        }
        for name in ["a/c/d", "a/c/d", "none/none"] { try bucket.delete(name) }
        #expect(try bucket.get("a/c/d") == nil && bucket.list(prefix: "a/").map(\.name) == ["a/b"])
        for name in ["", "/a", "a/", "a//b", "../a", "a/.b", "a b", "a?b", "é"] {
            #expect(throws: BucketFailure("an object cannot have the name '\(name)'")) { try bucket.put(name, []) }
        }
    }

    private static func checkWrongSettings(_ settings: BucketSettings) throws {
        var (missing, wrong) = (settings, settings)
        missing.url = try BucketURL("s3://another/hub")
        wrong.credentials?.secret = "a-wrong-secret"
        for (settings, code) in [(missing, "NoSuchBucket"), (wrong, "SignatureDoesNotMatch")] {
            let bucket = try settings.open()
            for call in [{ _ = try bucket.get("a") }, { _ = try bucket.list(prefix: "") }] {
                let failure = try #require(throws: BucketFailure.self, performing: call)
                #expect(failure.description.contains(code) && !failure.isTemporary, "\(failure)")
            }
        }
    }

    private static func checkFaults(_ settings: BucketSettings) throws {
        func plan(_ faults: String) throws {
            let url = "\(try #require(settings.endpoint))/faults?\(faults)"
            let request = try #require(HTTPClientRequest(method: "POST", url: url))
            _ = try SecureRequest.send(request, authority: nil, timeout: .seconds(60))
        }
        let once = try settings.open(attempts: 1)
        let patient = RetryingBucket(
            once,
            attempts: 8,
            backoff: RetryBackoff(base: .milliseconds(1), cap: .milliseconds(1))
        )
        let names = (0..<8).map { "n\($0)" }
        try plan("throttle,error,lose")
        for name in names { try patient.put(name, [1, 2, 3, 4]) }
        try plan("cut,throttle,lose")
        #expect(try patient.get("n0") == [1, 2, 3, 4])
        try plan("short,none,cut,page,throttle,none,short")
        #expect(try patient.list(prefix: "").map(\.name) == names)
        for (fault, text, isTemporary) in [
            ("throttle", "SlowDown", true), ("deny", "AccessDenied", false),
            ("page", "is it an S3 endpoint?", false),
        ] {
            try plan(fault)
            let failure = try #require(throws: BucketFailure.self) { try once.put("refused", [1]) }
            #expect(failure.description.contains(text) && failure.isTemporary == isTemporary, "\(failure)")
        }
        #expect(try once.get("refused") == nil)
        patient.close()
        #expect(throws: BucketFailure.self) { try patient.get("n0") }
    }

    /// A node that opens its bucket long after its start uses the key that the file has by then.
    private static func checkRenewal(_ settings: BucketSettings) throws {
        let (folder, key) = (try TemporaryFolders.make("busbar-bucket").path, try #require(settings.credentials))
        let profile = "[default]\naws_access_key_id = \(key.id)\naws_secret_access_key = "
        try DurableFile.write(profile + "expired\n", to: folder + "/credentials")
        let section =
            "url: '\(settings.url)', endpoint: '\(settings.endpoint ?? "")', credentials: {credentialsFile: credentials}"
        try DurableFile.write("encryption: {}\noffsite: {\(section)}", to: folder + "/node.yaml")
        let loaded = try #require(try OffsiteSettings.load(from: folder + "/node.yaml"))
        try DurableFile.write(
            profile + "\(key.secret)\naws_session_token = a+token/=\n",
            to: folder + "/credentials"
        )
        #expect(try loaded.bucket.open(attempts: 1).get("n0") == [1, 2, 3, 4])
    }
}
