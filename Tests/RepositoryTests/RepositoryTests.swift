import Foundation
import TestSupport
import Testing

/// Rules of the project that no compiler checks.
@Suite struct RepositoryTests {
    @Test func findsTheTree() {
        #expect(Repository.sources.contains { $0.path == "Sources/Cores/SansIO/Timestamp.swift" })
        #expect(Repository.tests.contains { $0.path == "Tests/RepositoryTests/RepositoryTests.swift" })
    }

    @Test func importsFollowTheTable() {
        expectNone(ImportChecker.check(folders: Repository.targetFolders()))
        expectNone(Repository.sources.flatMap(ImportChecker.check))
    }

    /// The package of the benchmarks declares the modules again, since two manifests cannot share code.
    @Test func benchmarksBuildModulesAsTheMainPackageDoes() throws {
        let path = "Tests/Benchmarks/Package.swift"
        let declared = Set(try Repository.modules(inManifest: "Package.swift"))
        let copies = try Repository.modules(inManifest: path)
        #expect(!copies.isEmpty)
        expectNone(
            copies.filter { !declared.contains($0) }.map {
                Violation(path: path, line: nil, text: "the main manifest declares this module otherwise: \($0)")
            }
        )
    }

    @Test func coresAndDriversAreDeterministic() {
        expectNone(Repository.sources.flatMap(DeterminismChecker.check))
    }

    @Test func filesAndFunctionsAreShort() {
        expectNone((Repository.sources + Repository.benchmarks + Repository.tests).flatMap(SizeChecker.check))
    }

    @Test func sourcesDoNotCrashOnPurpose() {
        expectNone((Repository.sources + Repository.benchmarks).flatMap(CrashChecker.check))
    }

    @Test func noCommentIsABanner() {
        expectNone((Repository.sources + Repository.benchmarks + Repository.tests).flatMap(BannerChecker.check))
    }

    @Test func testsDoNotSleep() {
        expectNone(Repository.tests.flatMap(SleepChecker.check))
    }

    @Test(.enabled(if: Repository.trackedFiles != nil, "this is no git working tree"))
    func gitTracksWhatItShould() {
        let paths = Repository.trackedFiles ?? []
        expectNone(TreeChecker.check(paths: paths))
        for path in paths {
            guard let content = try? Data(contentsOf: Repository.root.appending(path: path)) else { continue }
            expectNone(TreeChecker.check(path, content: Array(content)))
        }
    }

    @Test(arguments: ["deploy/run", "deploy/test", ".ci/run"])
    func scriptIsExecutable(path: String) {
        #expect(FileManager.default.isExecutableFile(atPath: Repository.root.appending(path: path).path), "\(path)")
    }

    @Test(arguments: ["deploy/run", "deploy/test"])
    func readmeNames(script: String) {
        let data = (try? Data(contentsOf: Repository.root.appending(path: "README.md"))) ?? Data()
        #expect(String(decoding: data, as: UTF8.self).contains(script), "README.md does not name \(script)")
    }
}
