using System.Text.Json.Nodes;
using static Fabric.Simulation.PoolWorld;
using static Fabric.Simulation.Workloads;

namespace Fabric.Simulation;

/// <summary>Namespaces, pools, claims, StatefulSets and pods are created, deleted and restored in random order, with new uids and slow writes.</summary>
[Trait("Feature", "ip-pools")]
public sealed class ObjectOrderTests
{
    [Fact]
    public void Each_pod_has_its_promised_address_or_an_Event_and_nothing_stays_reserved() =>
        Seeds.RunParallel(nameof(Each_pod_has_its_promised_address_or_an_Event_and_nothing_stays_reserved), 200, run => new Scenario(run).Play());

    private sealed class Scenario
    {
        private static readonly string[] s_namespaces = ["bank", "shop"];

        private readonly SimulationRun _run;
        private readonly PoolWorld _world;
        private readonly Workloads _cluster;

        /// <summary>The addresses that the next pod of a name must get, by NAMESPACE/NAME.</summary>
        private readonly Dictionary<string, string> _promised = [];

        private int _jobs;

        public Scenario(SimulationRun run)
        {
            (_run, _world) = (run, new PoolWorld(run));
            _cluster = new Workloads(run, _world) { Started = CheckPromise };
            _world.Kubernetes.MaxWriteDelay = TimeSpan.FromSeconds(run.Random.Pick([0, 0.5, 3]));
        }

        public void Play()
        {
            Array.ForEach(s_namespaces, Install);
            for (var left = _run.Random.Between(4, 10); left > 0; left--)
            {
                var ns = _run.Random.Pick(s_namespaces);
                Action<string>[] steps = [Restore, Restore, Reinstall, RestartPod, RunJobs, Scale, ReplaceStatefulSet, RecreatePool, DeleteDefinitions];
                _run.Random.Pick(steps)(ns);
                Pause();
                RecordPromises();
            }
            _cluster.Await(WhyNotSettled);
            RecordPromises();
            // The Events ask for this.
            _cluster.List(Pods).ForEach(pod => _cluster.Delete(Pods, pod));
            _cluster.Pass(5);
            _cluster.Await(() => WhyNotSettled() ?? WhyNotAllInPool());
            DeleteAll();
        }

        private void Pause() => _cluster.Pass(_run.Random.Pick([0, 0.4, 2, 12]));

        private void InAnyOrder(params Action[] steps)
        {
            foreach (var step in steps.OrderBy(_ => _run.Random.NextBits()).ToList())
            {
                step();
                Pause();
            }
        }

        /// <summary>As Helm does it, or a tool with another order.</summary>
        private void Install(string ns)
        {
            ApplyNamespace(ns);
            InAnyOrder(ApplyPool, () => ApplyUserClaim(ns), () => _cluster.CreateStatefulSet(ns, 3));
        }

        private void ApplyNamespace(string ns) =>
            _world.Kubernetes.Apply($"{{apiVersion: v1, kind: Namespace, metadata: {{name: {ns}, labels: {{team: data}}}}}}");

        private void ApplyPool()
        {
            if (_cluster.Find(Pools, null, "db") is null)
            {
                _world.Kubernetes.Apply($$$"""
                    {apiVersion: fabric.cni.dev/v1alpha1, kind: PodIPPool, metadata: {name: db},
                     spec: {subnets: [{{{Subnets(1, 8)}}}], allocation: Persistent, namespaceSelector: {matchLabels: {team: data}} }}
                    """);
            }
        }

        private void ApplyUserClaim(string ns) => CreateUnlessPresent(Claims, ns, "db-0", () => _world.Kubernetes.Apply($$$"""
            {apiVersion: fabric.cni.dev/v1alpha1, kind: PodIPClaim, metadata: {name: db-0, namespace: {{{ns}}} },
             spec: {pool: db, addresses: [10.60.1.{{{100 + 100 * s_namespaces.IndexOf(ns)}}}]}}
            """));

        private void CreateUnlessPresent(string plural, string ns, string name, Action create)
        {
            if (_cluster.Find(plural, ns, name) is not null)
                return;
            // A new object may ask for other addresses.
            _promised.Remove($"{ns}/{name}");
            create();
        }

        private void DeleteNamespace(string ns)
        {
            Forget(ns);
            _cluster.StatefulSets.Remove(ns);
            _cluster.Terminating.Add(ns);
            _cluster.Await(() => _cluster.Terminating.Contains(ns) ? $"namespace {ns} stays with {Describe(_cluster.List(Claims, ns))}" : null);
        }

        private void Reinstall(string ns)
        {
            DeleteNamespace(ns);
            Install(ns);
        }

        /// <summary>As Velero does it: without uids, owner references and statuses, and it skips the objects that exist.</summary>
        private void Restore(string ns)
        {
            List<JsonObject> backup = [.. _cluster.List(Pods, ns).Where(pod => !HasEnded(pod)).Concat(_cluster.List(Claims, ns)).Where(o => !IsDeleting(o))];
            DeleteNamespace(ns);
            ApplyNamespace(ns);
            Assert.All(backup, o => Assert.NotNull(o["kind"]));
            var keepsLabels = _run.Random.Chance(0.7);
            InAnyOrder(() => RestoreAll(Pods, "Pod"), () => RestoreAll(Claims, "PodIPClaim"), () => _cluster.CreateStatefulSet(ns, _run.Random.Between(1, 3)));

            void RestoreAll(string plural, string kind)
            {
                foreach (var o in backup.Where(o => $"{o["kind"]}" == kind))
                {
                    var metadata = new JsonObject { ["name"] = NameOf(o), ["namespace"] = ns };
                    foreach (var field in ((string[])["annotations", "finalizers", "labels"]).SkipLast(keepsLabels ? 0 : 1))
                        metadata[field] = MetaOf(o)[field]?.DeepClone();
                    var restored = new JsonObject
                    {
                        ["apiVersion"] = $"{o["apiVersion"]}", ["kind"] = kind, ["metadata"] = metadata, ["spec"] = o["spec"]!.DeepClone(),
                    };
                    CreateUnlessPresent(plural, ns, NameOf(o), () => _world.Kubernetes.Apply(restored.ToJsonString()));
                }
            }
        }

        private void RestartPod(string ns) =>
            _cluster.List(Pods, ns).Where(_ => _run.Random.Chance(0.6)).ToList().ForEach(pod => _cluster.Delete(Pods, pod, _run.Random.Pick<long?>([null, 0])));

        private void RunJobs(string ns) => InAnyOrder([.. Enumerable.Repeat(() => _cluster.CreatePod(ns, $"job{++_jobs}", ""), 3)]);

        private void Scale(string ns) => _cluster.StatefulSets[ns] = _cluster.StatefulSets[ns] with { Replicas = _run.Random.Between(1, 3) };

        private void ReplaceStatefulSet(string ns)
        {
            // A write that is under way would make the old StatefulSet an owner again, as it would with Kubernetes' own controllers.
            if (_run.Random.Chance(0.5))
            {
                _cluster.Await(WhyNotSettled);
                _cluster.Orphan(ns);
            }
            else
            {
                Forget(ns);
                _cluster.StatefulSets.Remove(ns);
            }
            Pause();
            _cluster.CreateStatefulSet(ns, 3);
        }

        /// <summary>Empties the pool as its status asks, and applies it again.</summary>
        private void RecreatePool(string unused)
        {
            Array.ForEach(s_namespaces, Forget);
            _cluster.Delete(Pools, _cluster.Find(Pools, null, "db")!);
            _cluster.Await(() =>
            {
                _cluster.List(Claims).ForEach(claim => _cluster.Delete(Claims, claim));
                _cluster.List(Pods).FindAll(pod => _cluster.SandboxOf(pod) is { IsUp: true } sandbox && !IsOutside(sandbox))
                    .ForEach(pod => _cluster.Delete(Pods, pod));
                return _cluster.List(Pools) is [_] pools ? $"the pool stays: {Describe(pools)}" : null;
            });
            InAnyOrder([ApplyPool, .. s_namespaces.Select(ns => (Action)(() => ApplyUserClaim(ns)))]);
        }

        private void DeleteDefinitions(string unused)
        {
            // A claim that is not adopted yet would be recreated for its former owner.
            _cluster.Await(WhyNotSettled);
            RecordPromises();
            InAnyOrder(() => _cluster.DeleteDefinition(Pools), () => _cluster.DeleteDefinition(Claims));
            _cluster.Await(() => _cluster.IsUndefined(Pools) && _cluster.IsUndefined(Claims) ? null : "the definitions stay");
            RestartPod(_run.Random.Pick(s_namespaces));
            _cluster.Pass(_run.Random.Pick([1, 60]));
            InAnyOrder(() => _cluster.ApplyDefinition(Pools), () => _cluster.ApplyDefinition(Claims));
            InAnyOrder([ApplyPool, .. s_namespaces.Select(ns => (Action)(() => ApplyUserClaim(ns)))]);
        }

        private void Forget(string ns) => Enumerable.Range(0, 3).ToList().ForEach(ordinal => _promised.Remove($"{ns}/db-{ordinal}"));

        /// <summary>A claim promises its addresses once its status shows them as the present StatefulSet's, or as a user's.</summary>
        private void RecordPromises()
        {
            foreach (var claim in _cluster.List(Claims).Where(claim => !IsDeleting(claim) && IsOwnedOrUsers(claim) && ReadyOf(claim) is "Bound" or "Reserved"))
                _promised[$"{NamespaceOf(claim)}/{NameOf(claim)}"] = AddressesOf(claim);
        }

        private void CheckPromise(Sandbox sandbox)
        {
            if (_promised.TryGetValue($"{sandbox.Pod.Namespace}/{sandbox.Pod.Name}", out var promised) && sandbox.Addresses != promised)
                _run.Loop.Fail(new SimulationFailedException($"{sandbox.Pod} gets {sandbox.Addresses} instead of {promised}"));
        }

        private bool IsOwnedOrUsers(JsonObject claim) => MetaOf(claim)["annotations"]?["fabric.cni.dev/created-for"] is null
            || OwnerOf(claim) is { } owner && owner == _cluster.StatefulSets.GetValueOrDefault(NamespaceOf(claim)!).Uid;

        private static bool IsOutside(Sandbox sandbox) => sandbox.Addresses.StartsWith("10.244.", StringComparison.Ordinal);

        private static string ReadyOf(JsonObject o) => $"{o["status"]?["conditions"]?[0]?["reason"]}";

        private static string AddressesOf(JsonObject claim) => string.Join(' ', claim["status"]?["addresses"]?.AsArray() ?? []);

        private static string Describe(IEnumerable<JsonObject> objects) => string.Join(", ", objects.Select(o =>
        {
            MetaOf(o).AsObject().Remove("managedFields");
            return o.ToJsonString();
        }));

        private string? WhyNotSettled()
        {
            var (events, outside) = (_cluster.List("events"), 0);
            foreach (var pod in _cluster.List(Pods).Where(pod => !HasEnded(pod)))
            {
                var (sandbox, claim) = (_cluster.SandboxOf(pod), _cluster.Find(Claims, NamespaceOf(pod), NameOf(pod)));
                if (sandbox is null || IsDeleting(pod) || OwnerOf(pod) != _cluster.StatefulSets[NamespaceOf(pod)!].Uid)
                    return $"{NamespaceOf(pod)}/{NameOf(pod)} is still changing: {sandbox?.State.Error}";
                var reasons = events.Where(e => $"{e["involvedObject"]!["uid"]}" == sandbox.Pod.Uid).Select(e => $"{e["reason"]}").ToList();
                var hasPromised = claim is not null && ReadyOf(claim) == "Bound" && sandbox.Addresses == AddressesOf(claim)
                    && claim["spec"]!["addresses"]!.AsArray().All(address => sandbox.State.Addresses.Contains($"{address}"));
                if (sandbox.IsUp ? !hasPromised && !reasons.Contains("FabricPoolIgnored") : !IsExplainedWait(sandbox, claim, reasons))
                {
                    return $"{sandbox.Pod} has '{sandbox.Addresses}' ({sandbox.State.Error}), the Events [{string.Join(", ", reasons)}], "
                        + $"and the claim {(claim is null ? "none" : Describe([claim]))}";
                }
                outside += sandbox.IsUp && IsOutside(sandbox) ? 1 : 0;
            }
            if (_cluster.StatefulSets.Any(set => _cluster.List(Pods, set.Key).Count(pod => !HasEnded(pod)) != set.Value.Replicas))
                return "a StatefulSet lacks pods";
            var ownerless = _cluster.List(Claims).Where(claim => IsDeleting(claim) || !IsOwnedOrUsers(claim) && HasAdopter(claim)).ToList();
            if (ownerless.Count > 0)
                return $"claims have no owner: {Describe(ownerless)}";
            var status = _cluster.Find(Pools, null, "db")?["status"];
            return $"{status?["podsOutside"]}" == $"{outside}" ? null : $"{outside} pods are outside of the pool, which shows {status?.ToJsonString()}";
        }

        /// <summary>A pod may wait only for a claim whose address another claim has.</summary>
        private static bool IsExplainedWait(Sandbox sandbox, JsonObject? claim, List<string> reasons) => reasons.Contains("FabricAddressPending")
            && claim?["status"] is { } status && $"{status["waiting"]?["uid"]}" == sandbox.Pod.Uid
            && $"{status["conditions"]?[0]?["message"]}".Contains("can't be claimed", StringComparison.Ordinal);

        /// <summary>A restored claim learns of its new StatefulSet from a pod with a claim that Fabric manages.</summary>
        private bool HasAdopter(JsonObject claim) => NameOf(claim).StartsWith("job", StringComparison.Ordinal)
            || ReadyOf(claim) != "Pending" && _cluster.List(Claims, NamespaceOf(claim))
                .Exists(other => MetaOf(other)["annotations"] is not null && ReadyOf(other) == "Bound");

        private string? WhyNotAllInPool() => _cluster.List(Pods).Select(_cluster.SandboxOf)
            .Where(sandbox => sandbox is { IsUp: true } && ReadyOf(_cluster.Find(Claims, sandbox.Pod.Namespace, sandbox.Pod.Name) ?? []) != "Bound")
            .Select(sandbox => $"{sandbox!.Pod} still has {sandbox.Addresses}").FirstOrDefault();

        private void DeleteAll()
        {
            var ownerless = _cluster.List(Claims).FindAll(claim => OwnerOf(claim) is null);
            _cluster.StatefulSets.Clear();
            ownerless.ForEach(claim => _cluster.Delete(Claims, claim));
            _cluster.Await(() => _cluster.List(Claims) is [_, ..] left ? $"claims stay: {Describe(left)}"
                : _cluster.Find(Pools, null, "db")!["status"] is var status && $"{status!["used"]}" == "0" ? null : $"the pool shows {status.ToJsonString()}");
        }
    }
}
