import Testing

@Suite struct StructureTests {
    @Test func noFoldersDependOnEachOther() {
        expectNone(FolderChecker.check(Repository.sources))
    }

    @Test func aCycleOfFoldersIsFound() {
        let low = SourceFile(path: "Sources/Cores/M/Low/A.swift", text: "struct A {}\n// B\nlet c: Other.B")
        let high = SourceFile(path: "Sources/Cores/M/High/B.swift", text: "public struct B { let a: A }")
        let upward = SourceFile(path: "Sources/Cores/M/Low/C.swift", text: "extension B {}")
        #expect(FolderChecker.check([low, high]).isEmpty)
        #expect(
            FolderChecker.check([low, high, upward]).map(\.text)
                == ["folder cycle: High uses Low/A", "folder cycle: Low uses High/B"]
        )
    }

    @Test func modulesThatWereSeparatedStayApart() {
        #expect(ModuleTable.dependencies(of: "EventPattern") == ["CScan", "EventModel", "SansIO"])
        for module in ["AWSWire", "QueuesAPI", "Replication", "ServiceKit"] {
            #expect(!ModuleTable.dependencies(of: module).contains("Router"), "\(module)")
        }
        #expect(!ModuleTable.dependencies(of: "Router").contains("Monitoring"))
    }

    /// Policies must see the canonical name of a resource, which only the resolver of its owner knows.
    @Test func noAPIBuildsAPolicyResourceFromItsInput() {
        let builders = Repository.sources.filter { file in
            file.path.hasPrefix("Sources/APIs/")
                && ["PolicyResource(", "Resolved(address:"].contains { !file.swift.joined.offsets(ofWord: $0).isEmpty }
        }
        #expect(builders.map(\.path) == [])
    }
}
