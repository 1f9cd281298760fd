import ClientSettings
import Foundation
import Glibc
import StackResources
import Testing
import ZipFiles

@testable import StackClient

@Suite struct LocalCodeTests {
    private func unpacked(_ archive: CodeArchive) throws -> ProjectFolder {
        let folder = try ProjectFolder()
        try ZipReader.unpack(archive.bytes, into: folder["out"])
        return folder
    }

    private func names(in folder: ProjectFolder) throws -> [String] {
        try FileManager.default.subpathsOfDirectory(atPath: folder["out"]).sorted()
    }

    private func text(_ path: String) throws -> String { try String(contentsOfFile: path, encoding: .utf8) }

    @Test func onlyContentsNamesAndExecutableBitsChangeTheDigest() throws {
        let files = ["src/app.py": "a", "src/lib/b.py": "b", "src/empty": ""]
        let (first, second) = (try ProjectFolder(files), try ProjectFolder(files))
        let digest = { (folder: ProjectFolder) in try LocalCode(folder: folder.path).archive(at: "src/").sha256 }
        try second.write("src/__pycache__/app.pyc", [1])
        try second.write("src/.git/HEAD", [1])
        chmod(second["src/app.py"], 0o600)
        utimes(second["src/app.py"], [timeval(tv_sec: 1, tv_usec: 0), timeval(tv_sec: 1, tv_usec: 0)])
        #expect(try digest(first) == digest(second))
        chmod(second["src/app.py"], 0o700)
        var digests: Set<String> = [try digest(first), try digest(second)]
        try first.write("src/lib/b.py", [0x63])
        digests.insert(try digest(first))
        #expect(digests.count == 3)
    }

    @Test func innerLinksStayAndOuterOnesAreFollowed() throws {
        let large = String(repeating: "x", count: 2 << 20)
        let folder = try ProjectFolder(["src/bin/run": "r", "src/grüße": large, "shared/util": "u", "bin/run": "outer"])
        chmod(folder["src/bin/run"], 0o700)
        mkdir(folder["src/void"], 0o700)
        try folder.link("src/alias", to: "bin/run")
        try folder.link("src/shared", to: "../shared")
        try folder.link("shared/other", to: "../bin/run")
        let archive = try LocalCode(folder: folder.path).archive(at: "src")
        let out = try unpacked(archive)
        #expect(
            try names(in: out) == ["alias", "bin", "bin/run", "grüße", "shared", "shared/other", "shared/util", "void"]
        )
        #expect(try FileManager.default.destinationOfSymbolicLink(atPath: out["out/alias"]) == "bin/run")
        #expect(try [text(out["out/shared/other"]), text(out["out/grüße"])] == ["outer", large])
        let executable: [Bool] = ["bin/run", "grüße"].map { access(out["out/\($0)"], X_OK) == 0 }
        #expect(executable == [true, false] && archive.bytes.count < 100_000)
    }

    @Test func inlineCodeASingleFileAndAZipAgree() throws {
        let folder = try ProjectFolder(["index.py": "pass"])
        let code = LocalCode(folder: folder.path)
        let inline = try code.archive(ofFile: "index.py", containing: "pass")
        try folder.write("code.ZIP", inline.bytes)
        #expect(try names(in: unpacked(inline)) == ["index.py"])
        #expect(try [code.archive(at: "index.py"), code.archive(at: folder["code.ZIP"])] == [inline, inline])
        try folder.write("index.py", [0x20])
        #expect(try code.archive(at: "index.py") == inline, "a deployment uploads what its plan has seen")
    }

    @Test func secretsAreLeftOutOrNamed() throws {
        let folder = try ProjectFolder([
            "template.yaml": "Parameters: {A: {Type: String}, B: {Type: String, NoEcho: true}}\n"
                + "Resources: {Q: {Type: 'AWS::SQS::Queue'}}",
            "values": "A: hush", "src/values": "A: hush", "src/lib/values": "A: mine", "src/word": "hush",
            "src/dev/keys.json": "", "src/dev/endpoints.key": "", "src/var/hub/rocksdb/CURRENT": "",
            "src/var/hub/journal/1": "", "src/.aws/credentials": "", "outer/keys.json": "", "outer/endpoints.key": "",
            "src/jwt": "hush",
            "src/.env": "", "src/.env.example": "", "src/ca.pem": "-----BEGIN CERTIFICATE-----",
            "src/tls.pem": "-----BEGIN EC PRIVATE" + " KEY-----",
        ])
        try folder.write(
            "src/profiles",
            Array("[default]\nrole_arn=r\nweb_identity_token_file=\(folder["src/jwt"])".utf8)
        )
        try folder.link("src/key", to: "../outer/endpoints.key")
        try folder.link("src/linked", to: "../values")
        var options = ProjectOptions(path: folder.path)
        options.name = "app"
        options.parameterLists = ["file://\(folder["values"])"]
        options.parameterFiles = ["B=\(folder["src/word"])"]
        var warnings: [String] = []
        let code = try StackProject(options, environment: [:]) { warnings.append($0) }.code
        let choice = AWSSettings.Choice(region: "us-east-1", endpoint: "http://127.0.0.1:1")
        let variables = ["HOME": folder.path, "AWS_CONFIG_FILE": "~/src/profiles"]
        _ = try StackConnection.settings(choice, environment: variables, toAWS: false) { code.withhold([$0]) }

        let packed = try names(in: unpacked(try code.archive(at: "src")))
        #expect(packed == [".env", ".env.example", "ca.pem", "lib", "lib/values", "tls.pem"])
        let named: [Substring] = warnings.dropLast().map { $0.split(separator: " ")[4] }
        #expect(named == [".aws", "dev", "jwt", "key", "linked", "profiles", "values", "var/hub", "word"])
        #expect(warnings.last?.contains("usually have secrets: .env, tls.pem. Move") == true)
        #expect(outcome { try code.archive(at: "outer") }.contains("it is the data folder of a node"))
    }

    @Test func unusableCodeIsRefusedWithItsPath() throws {
        let folder = try ProjectFolder([
            "bad.zip": "text", "loop/a": "", "dead/a": "", "pipe/a": "", "big/a": "", "odd/a\\b": "",
        ])
        mkdir(folder["empty"], 0o700)
        try folder.link("loop/up", to: folder["loop"])
        try folder.link("dead/link", to: "../gone")
        mkfifo(folder["pipe/fifo"], 0o600)
        truncate(folder["big/a"], 251 << 20)
        let cases: [(String, String)] = [
            ("bad.zip", "build the zip again"), ("empty", "is empty"), ("loop", "contain itself"),
            ("none", "No such file"),
            ("dead", "a link to ../gone"), ("pipe", "fifo is a pipe"), ("big", "more than 250 MiB"),
            ("odd", "backslash"),
        ]
        for (path, words) in cases {
            let found = outcome { try LocalCode(folder: folder.path).archive(at: path) }
            #expect(found.hasPrefix("the code at \(path) ") && found.contains(words), "\(found)")
        }
    }
}
