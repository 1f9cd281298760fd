import Testing

@testable import NodeRuntime
@testable import NodeSupport

@Suite struct IOLoopTests {
    @Test func theCellsOfAGroupDivideTheThreads() throws {
        #expect(try [4, 9, 24, 96].map { try IOLoops.count(nil, [:], cores: $0, cells: 3) } == [0, 1, 4, 8])
        #expect(try [0, 2, 12].map { try IOLoops.count($0, [:], cores: 64, cells: 3) } == [0, 1, 4])
    }

    @Test func theKeyWinsOverTheVariableAndTheCores() throws {
        #expect(try [1, 2, 3, 4, 8, 64].map { try IOLoops.count(nil, [:], cores: $0) } == [0, 0, 1, 2, 4, 8])
        #expect(try IOLoops.count(nil, ["BUSBAR_IO_THREADS": "3"], cores: 2) == 3)
        #expect(try IOLoops.count(0, ["BUSBAR_IO_THREADS": "3"], cores: 16) == 0)
        for text in ["-1", "65", "many"] {
            #expect(throws: StartFailure.self) { try IOLoops.count(nil, ["BUSBAR_IO_THREADS": text], cores: 2) }
        }
    }

    @Test func theLowestLimitDecidesTheCores() {
        var files: [String: String] = [:]
        func count() -> Int { UsableCores.count(online: 64) { files[$0] } }
        #expect(count() == 64)
        files["/proc/self/status"] = "Name:\tbusbar\nCpus_allowed:\t0000000f,000000ff\nCpus_allowed_list:\t0-7,32-35\n"
        files["/proc/self/cgroup"] = "0::/system.slice/busbar.service\n"
        files["/sys/fs/cgroup/system.slice/busbar.service/cpu.max"] = "max 100000\n"
        #expect(count() == 12)
        files["/sys/fs/cgroup/system.slice/cpu.max"] = "450000 100000\n"
        #expect(count() == 5)
        // A container with cgroup v1 has its own group at the root of the mount.
        files["/proc/self/cgroup"] = "5:memory:/docker/a\n4:cpu,cpuacct:/docker/a\n"
        files["/sys/fs/cgroup/cpu/cpu.cfs_period_us"] = "100000\n"
        for (quota, cores) in [("-1\n", 12), ("", 12), ("0", 12), ("50000\n", 1), ("300000\n", 3)] {
            files["/sys/fs/cgroup/cpu/cpu.cfs_quota_us"] = quota
            #expect(count() == cores)
        }
    }

    /// Files in `/proc` report a size of zero.
    @Test func theAffinityOfThisProcessIsRead() {
        #expect((1..<Int.max).contains(UsableCores.count(online: .max)))
    }
}
