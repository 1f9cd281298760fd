import Testing

extension DurabilityTests {
    /// Stores that earlier releases wrote, as the scripts that are named here made them.
    @Suite struct StoreFormatTests {
        @Test(arguments: ["format-1"])
        func aStoreOfAnEarlierReleaseOpensWhole(name: String) async throws {
            expectSuccess(try await runWithOwnNodes("open_store.py", [name]))
        }

        @Test func theVersionCommandTellsWhatAnUpgradeDoes() async throws {
            expectSuccess(try await runWithCluster("store_version.py", ["shop/shop-1=111122223333"]))
        }

        @Test func aStoreWithSchedulesOfAnEarlierReleaseOpensWhole() async throws {
            expectSuccess(try await runWithOwnNodes("schedule_store.py"))
        }

        @Test func aStoreWithArchivesOfAnEarlierReleaseOpensWhole() async throws {
            expectSuccess(try await runWithOwnNodes("archive_store.py"))
        }

        @Test func aStoreWithMetricsOfAnEarlierReleaseOpensWhole() async throws {
            expectSuccess(try await runWithOwnNodes("metric_store.py"))
        }

        @Test func aStoreWithGroupsOfAnEarlierReleaseOpensWhole() async throws {
            expectSuccess(try await runWithOwnNodes("group_store.py"))
        }

        @Test func aStoreWithDeadLettersOfAnEarlierReleaseOpensWhole() async throws {
            expectSuccess(try await runWithOwnNodes("letter_store.py"))
        }

        @Test func aStoreWithConsumersOpensWhole() async throws {
            expectSuccess(try await runWithOwnNodes("consumer_store.py"))
        }

        @Test func aStoreOfFormat4OpensWhole() async throws {
            expectSuccess(try await runWithOwnNodes("log_store.py"))
        }

        @Test func aStoreWithMQTTAndAFleetOpensWhole() async throws {
            expectSuccess(try await runWithOwnNodes("mqtt_store.py"))
        }

        @Test func aStoreOfFormat2OpensWhole() async throws {
            expectSuccess(try await runWithOwnNodes("identity_store.py"))
        }

        @Test func aStoreOfFormat3OpensWhole() async throws {
            expectSuccess(try await runWithOwnNodes("encrypted_store.py"))
        }

        @Test func aStoreWithResidentMessagesOpensWhole() async throws {
            expectSuccess(try await runWithOwnNodes("resident_store.py"))
        }

        @Test func theLogOfACellOfAnEarlierReleaseOpensWhole() async throws {
            expectSuccess(
                try await runWithCluster("cell_store.py", (1...3).map { "west/west-\($0)=111122223333" })
            )
        }
    }
}
