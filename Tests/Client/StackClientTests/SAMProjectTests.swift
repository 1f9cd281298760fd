import Foundation
import SansIO
import StackResources
import StackTemplates
import Stacks
import Testing

@testable import StackClient

/// Projects as the SAM CLI and the `aws` command leave them.
@Suite final class SAMProjectTests {
    private static let builtTemplate = ".aws-sam/build/template.yaml"
    private var warnings: [String] = []

    private static func template(
        code: String = "src",
        runtime: String = "nodejs22.x",
        handler: String = "app.handler",
        metadata: String = ""
    ) -> String {
        """
        Transform: AWS::Serverless-2016-10-31
        Parameters:
          Token: {Type: String, NoEcho: true, Default: x}
          Plain: {Type: String, Default: x}
        Globals: {Function: {Runtime: \(runtime)}}
        Resources:
          F:
            Type: AWS::Serverless::Function
            Metadata: {\(metadata)}
            Properties: {CodeUri: \(code), Handler: \(handler)}
        """
    }

    private func read(_ path: String, _ change: (inout ProjectOptions) -> Void = { _ in }) throws -> StackProject {
        var options = ProjectOptions(path: path)
        options.name = "app"
        change(&options)
        return try StackProject(options, environment: ["SET": "real"]) { self.warnings.append($0) }
    }

    private func touch(_ path: String, at seconds: Double) throws {
        let time = Date(timeIntervalSince1970: seconds)
        try FileManager.default.setAttributes([.modificationDate: time], ofItemAtPath: path)
    }

    private func builtProject() throws -> ProjectFolder {
        let files = [
            "template.yaml": Self.template(metadata: "BuildMethod: esbuild"), "src/app.ts": "source",
            "src/lib/util.ts": "source", "src/node_modules/a.js": "", "src/.app.ts.swp": "", "README.md": "",
            Self.builtTemplate: Self.template(code: "F", metadata: "BuildMethod: esbuild, SamResourceId: F"),
            ".aws-sam/build/F/app.js": "compiled",
        ]
        let folder = try ProjectFolder(files)
        for name in files.keys { try touch(folder[name], at: name == Self.builtTemplate ? 2_000 : 1_000) }
        return folder
    }

    @Test func aFolderStandsForItsBuild() throws {
        let folder = try builtProject()
        for name in ["README.md", "src/node_modules/a.js", "src/.app.ts.swp"] { try touch(folder[name], at: 3_000) }
        let project = try read(folder.path)
        #expect(project.stacks[0].file == folder[Self.builtTemplate])
        let zip = String(decoding: try project.code.archive(at: "F").bytes, as: UTF8.self)
        #expect(zip.contains("app.js") && zip.contains("compiled") && !zip.contains("app.ts") && warnings == [])
        #expect(outcome { try read(folder["template.yaml"]).code.archive(at: "src") }.contains("needs a build"))
    }

    @Test(arguments: ["template.yaml", "src/lib/util.ts"]) func aBuildOfOlderSourcesIsRefused(name: String) throws {
        let folder = try builtProject()
        try touch(folder[name], at: 2_001)
        #expect(outcome { try read(folder.path) }.hasPrefix("\(folder[name]) has changed since the last sam build"))
        #expect(try read(folder[Self.builtTemplate]).stacks.count == 1)
    }

    @Test func aBuildOfAnotherTemplateIsRefused() throws {
        let folder = try builtProject()
        try folder.write(Self.builtTemplate, Array(Self.template().replacing("  F:", with: "  G:").utf8))
        #expect(outcome { try read(folder.path) }.hasPrefix("The last sam build has other resources"))
    }

    @Test func codeThatNeedsABuildIsRefused() throws {
        let cases: [(String, [String], String)] = [
            (Self.template(), ["app.ts"], "TypeScript file app.ts"), (Self.template(), ["app.ts", "app.mjs"], ""),
            (Self.template(handler: "a.b/app.handler"), ["a.b/app.mts"], "TypeScript file a.b/app.mts"),
            (Self.template(metadata: "BuildMethod: esbuild"), ["app.js"], "BuildMethod esbuild"),
            (Self.template(metadata: "BuildMethod: makefile, SkipBuild: true"), ["app.js"], ""),
            (Self.template(runtime: "python3.12", metadata: "BuildMethod: python3.12"), ["app.py"], ""),
            (Self.template(runtime: "java21"), ["pom.xml"], "pom.xml"),
            (Self.template(runtime: "dotnet8"), ["App.csproj"], "App.csproj"),
            (Self.template(runtime: "provided.al2023"), ["go.mod"], "go.mod"),
            (Self.template(runtime: "provided.al2023"), ["go.mod", "bootstrap"], ""),
            (Self.template(runtime: "go1.x", handler: "main"), ["go.mod", "main"], ""),
        ]
        for (template, files, words) in cases {
            let folder = try ProjectFolder(["template.yaml": template])
            for name in files { try folder.write("src/\(name)", [65]) }
            let found = outcome { try read(folder.path).code.archive(at: "src").sha256 }
            #expect(
                words.isEmpty ? found.hasPrefix("accepted") : found.contains("needs a build") && found.contains(words)
            )
        }
        #expect(warnings == [])
    }

    @Test func missingLibrariesAndTheConfigurationAreNamed() throws {
        let folder = try ProjectFolder([
            "template.yaml": Self.template(runtime: "python3.12"), "src/app.py": "", "samconfig.toml": "",
            "src/requirements.txt": "# ours\r\nrequests\r\n",
        ])
        _ = try read(folder.path).code.archive(at: "src")
        try #require(warnings.count == 2)
        #expect(warnings[0].hasPrefix("\(folder["samconfig.toml"]) is not read"))
        #expect(warnings[1].hasPrefix("the code at src lacks the libraries of its requirements.txt"))
        try folder.write(Self.builtTemplate, Array(Self.template().utf8))
        _ = try read(folder[Self.builtTemplate])
        #expect(warnings.dropFirst(2) == [warnings[0]])
    }

    @Test func theParametersOfDescribeStacksKeepTheirMeaning() throws {
        let folder = try ProjectFolder(["template.yaml": Self.template()])
        func values(_ text: String, variables: [String] = []) -> String {
            outcome {
                try folder.write("values", Array(text.replacing("'", with: "\"").utf8))
                let project = try read(folder.path) {
                    ($0.parameterLists, $0.parameterVariables) = ([folder["values"]], variables)
                }
                return project.stacks[0].request.parameters.map { "\($0.name)=\($0.text)" }.joined(separator: " ")
            }
        }
        let masked = "[{'ParameterKey':'Token','ParameterValue':'****'}]"
        #expect(values(masked).hasPrefix("**** only hides a secret") && values(masked).hasSuffix("\n  Token"))
        #expect(values(masked, variables: ["Token=SET"]) == "accepted: Token=real")
        #expect(values(masked, variables: ["app:Token=SET"]) == "accepted: Token=real")
        #expect(values("{'Plain':'****'}") == "accepted: Plain=****")
        let stored = "[{'ParameterKey':'Plain','ParameterValue':'/key','ResolvedValue':'value'}]"
        let stack = "{'StackName':'a','Parameters':\(stored)}"
        #expect([stored, "{'Stacks':[\(stack)]}"].allSatisfy { values($0) == "accepted: Plain=value" })
        #expect(values("{'Stacks':[\(stack),\(stack)]}").contains("several stacks"))
        func previous(_ value: String, _ flag: String) -> String {
            values("[{'ParameterKey':'Plain','ParameterValue':\(value),'UsePreviousValue':\(flag)}]")
        }
        #expect([previous("''", "true"), previous("null", "'True'")] == ["accepted: ", "accepted: "])
        #expect(previous("''", "false") == "accepted: Plain=")
        #expect(previous("'new'", "true").contains("both a value and UsePreviousValue"))
    }
}
