import Foundation
import NodeRuntime
import Schedules
import TestSupport
import Testing

@Suite struct SystemTimeZonesTests {
    /// Zone files of the database 2025b, with `-` for each `/` of the name.
    private static let samples = ProjectRoot.url.appendingPathComponent("Tests/Fuzz/Inputs/ScheduleFuzzer")

    private final class Scene {
        let folder: URL
        var now = ContinuousClock.now
        lazy var zones = SystemTimeZones(directory: folder.path) { [unowned self] in now }

        init() throws {
            folder = try TemporaryFolders.make("busbar-zones")
        }

        /// Puts a new file in the place of the old one, as package managers do.
        func install(_ sample: String, as name: String) throws {
            let place = folder.appendingPathComponent(name)
            try FileManager.default.createDirectory(
                at: place.deletingLastPathComponent(),
                withIntermediateDirectories: true
            )
            try Data(contentsOf: samples.appendingPathComponent(sample)).write(to: place, options: .atomic)
        }

        func offset(_ name: String) -> Int? { zones.zone(name)?.offset(atSeconds: 1_800_000_000) }
    }

    @Test func readsTheDatabase() throws {
        let scene = try Scene()
        for name in ["Europe/Berlin", "posix/Europe/Berlin", "right/Europe/Berlin", "localtime", "Etc/GMT+5"] {
            try scene.install("Europe-Berlin", as: name)
        }
        #expect(scene.offset("Europe/Berlin") == 3_600)
        #expect(scene.offset("Etc/GMT+5") == 3_600)
        #expect(scene.offset("UTC") == 0)
        let others = [
            "", "europe/berlin", "Europe", "Europe/", "Europe//Berlin", "/Europe/Berlin", "Europe/../Europe/Berlin",
            "..",
            "posix/Europe/Berlin", "right/Europe/Berlin", "localtime", "Europe/Berlin\0", "Europe/Paris",
            String(repeating: "A", count: 51), "Östersund",
        ]
        for name in others { #expect(scene.zones.zone(name) == nil, "\(name)") }
    }

    /// The database is looked at once a minute, and its edition follows from its contents.
    @Test func noticesNewRules() throws {
        let scene = try Scene()
        try scene.install("Europe-Berlin", as: "Europe/Berlin")
        let first = scene.zones.edition
        #expect(scene.offset("Europe/Berlin") == 3_600)
        try scene.install("Asia-Tokyo", as: "Europe/Berlin")
        scene.now += .seconds(59)
        #expect(scene.zones.edition == first)
        #expect(scene.offset("Europe/Berlin") == 3_600)
        scene.now += .seconds(1)
        #expect(scene.zones.edition != first)
        #expect(scene.offset("Europe/Berlin") == 32_400)
        // The same contents in new files are the same edition, also for another process.
        try scene.install("Europe-Berlin", as: "Europe/Berlin")
        #expect(SystemTimeZones(directory: scene.folder.path).edition == first)
        scene.now += .seconds(60)
        #expect(scene.zones.edition == first)
        #expect(scene.offset("Europe/Berlin") == 3_600)
        // Nothing is forgotten while the database is replaced as a whole.
        try FileManager.default.removeItem(at: scene.folder)
        scene.now += .seconds(60)
        #expect(scene.zones.edition == first)
        #expect(scene.offset("Europe/Berlin") == 3_600)
    }

    @Test func explainsUnknownNames() throws {
        let scene = try Scene()
        #expect(scene.zones.refusal(of: "Europe/Berlin").contains("apt-get install tzdata"))
        #expect(scene.offset("UTC") == 0)
        try scene.install("Europe-Berlin", as: "Europe/Berlin")
        try scene.install("America-New_York", as: "America/New_York")
        scene.now += .seconds(60)
        for (name, meant) in [
            ("europe/berlin", "Europe/Berlin"), ("AMERICA/NEW_YORK", "America/New_York"), ("utc", "UTC"),
        ] {
            #expect(scene.zones.refusal(of: name) == "There is no time zone '\(name)'. Write: \(meant)")
        }
        #expect(scene.zones.refusal(of: "ß").hasSuffix("such as Europe/Berlin or UTC."))
    }

    /// As on Debian 13 without `tzdata-legacy`.
    @Test func followsTheLinksThatHaveNoFile() throws {
        let scene = try Scene()
        try scene.install("America-New_York", as: "America/New_York")
        try scene.install("Europe-Berlin", as: "Europe/Brussels")
        try scene.install("Asia-Tokyo", as: "Asia/Tokyo")
        let first = scene.zones.edition
        #expect(scene.offset("CET") == 3_600 && scene.offset("EST5EDT") == -18_000)
        #expect(scene.offset("US/Eastern") == nil)
        let list = """
            # version 2025b
            Z CET 1 c CE%sT
            L America/New_York US/Eastern
            L US/Eastern Twice
            L Asia/Tokyo Japan
            L Asia/Tokyo Europe/Brussels
            L Round Round
            L Asia/../Asia/Tokyo Outside
            L Short
            """
        try Data(list.utf8).write(to: scene.folder.appendingPathComponent("tzdata.zi"))
        scene.now += .seconds(60)
        #expect(scene.zones.edition != first, "schedules that wait for a zone are looked at again")
        let names = ["US/Eastern", "Twice", "Japan", "Europe/Brussels", "Round", "Outside", "Short", "tzdata.zi"]
        #expect(names.map(scene.offset) == [-18_000, -18_000, 32_400, 3_600, nil, nil, nil, nil])
    }
}
