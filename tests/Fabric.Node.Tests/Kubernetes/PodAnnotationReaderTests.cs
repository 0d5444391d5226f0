using System.Collections.Immutable;
using System.Text;
using Fabric.Agent.CniSpec;
using Fabric.Agent.Kubernetes;
using Fabric.Cluster.Tests;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Node.Tests.Kubernetes;

/// <summary>Where ADD gets a pod's annotations from, and what it does without them.</summary>
public sealed class PodAnnotationReaderTests
{
    private const string Mac = "02:00:00:00:00:07";

    [Fact]
    public void A_pod_that_the_watch_knows_costs_no_request() => Run(async bench =>
    {
        bench.Pods.Add(new PodSummary("default", "a-1", "uid-1", null, new PodAnnotations(null, Mac, null)));
        var read = bench.Reader.ReadAsync(new PodRef("default", "a-1", "uid-1"), default);
        Assert.True(read.IsCompleted);
        Assert.Equal(Mac, (await read).Mac);
        Assert.Empty(bench.Api.Requests);
    });

    [Fact]
    public void A_pod_missing_from_the_watch_is_fetched_once() => Run(async bench =>
    {
        var pod = await bench.MakePodAsync(Mac);
        Assert.Equal(Mac, (await bench.Reader.ReadAsync(pod, default)).Mac);
        Assert.Single(bench.Api.Requests, r => r.StartsWith("GET", StringComparison.Ordinal));
    });

    [Fact]
    public void A_pod_with_the_same_name_and_another_uid_is_ignored() => Run(async bench =>
    {
        var pod = await bench.MakePodAsync(Mac);
        bench.Pods.Add(new PodSummary("default", pod.Name, pod.Uid, null, new PodAnnotations(null, Mac, null)));
        Assert.Same(PodAnnotations.None, await bench.Reader.ReadAsync(pod with { Uid = "another" }, default));
        Assert.Same(PodAnnotations.None, await bench.Reader.ReadAsync(new PodRef("default", "gone", "uid-9"), default));
        Assert.Equal(Mac, (await bench.Reader.ReadAsync(pod with { Uid = "" }, default)).Mac);
    });

    [Fact]
    public void A_static_pod_is_known_by_the_uid_that_its_mirror_names() => Run(async bench =>
    {
        bench.Pods.Add(new PodSummary("default", "a-1", "uid-1", "5eed", new PodAnnotations(null, Mac, null)));
        Assert.Equal(Mac, (await bench.Reader.ReadAsync(new PodRef("default", "a-1", "5eed"), default)).Mac);
    });

    [Fact]
    public void Without_the_API_only_static_known_and_attached_pods_start() => Run(async bench =>
    {
        bench.Api.Api.Before = (_, cancellationToken) => Task.Delay(Timeout.InfiniteTimeSpan, bench.Time, cancellationToken);
        var stored = new PodAnnotations(null, null, "blue");
        bench.Stored["uid-known"] = stored;

        Assert.Equal((PodAnnotations.Unread, null), await AddAsync("0123456789abcdef0123456789abcdef"));
        Assert.Equal((stored, null), await AddAsync("uid-known"));
        Assert.Equal(2 * PodAnnotationReader.FetchTimeout, bench.Time.Elapsed);
        Assert.Equal(CniErrorCode.TryAgainLater, (await AddAsync("01234567-89ab-cdef-0123-456789abcdef")).Refusal);
        bench.IsAttached = true;
        Assert.Null((await AddAsync("01234567-89ab-cdef-0123-456789abcdef")).Refusal);
        Assert.Single(bench.Api.Lines);

        async Task<(PodAnnotations? Annotations, CniErrorCode? Refusal)> AddAsync(string uid)
        {
            var request = await bench.Reader.EnrichAsync(Request($"K8S_POD_NAMESPACE=default;K8S_POD_NAME=a;K8S_POD_UID={uid}"), default);
            return (request.Annotations, (await bench.Reader.PrepareAsync(request, default))?.Code);
        }
    });

    [Fact]
    public void An_ADD_gets_its_Pods_creation_time_even_without_the_API() => Run(async bench =>
    {
        bench.Api.Api.Before = (_, cancellationToken) => Task.Delay(Timeout.InfiniteTimeSpan, bench.Time, cancellationToken);
        var created = bench.Time.GetUtcNow().AddDays(-1);
        bench.Pods.Add(new PodSummary("default", "a", "uid-watched", null, PodAnnotations.None) { CreatedAt = created });
        bench.Stored["uid-known"] = PodAnnotations.None with { PodCreated = created };

        Assert.Equal(created, await CreationAsync("uid-watched"));
        Assert.Equal(created, await CreationAsync("uid-known"));
        Assert.Equal(await CreationAsync("0123456789abcdef0123456789abcdef"), bench.Time.GetUtcNow());

        async Task<DateTimeOffset?> CreationAsync(string uid) =>
            (await bench.Reader.EnrichAsync(Request($"K8S_POD_NAMESPACE=default;K8S_POD_NAME=a;K8S_POD_UID={uid}"), default)).PodCreated;
    });

    [Fact]
    public void Ignored_annotations_are_reported_once_they_are_read() => Run(async bench =>
    {
        var (pod, plain) = (new PodRef("default", "a-1", "uid-1"), Plain(""));
        bench.Reader.OnAttachedWithoutAnnotations(pod, plain with { Annotations = AppliedAnnotations.Unread });
        bench.Reader.OnAttachedWithoutAnnotations(pod with { Name = "a-2" }, plain);
        bench.Reader.OnAttachedWithoutAnnotations(pod with { Name = "a-3" }, Plain($"MAC={Mac}"));
        bench.Pods.Add(new PodSummary("default", "a-2", "uid-1", null, PodAnnotations.None));
        bench.Pods.Add(new PodSummary("default", "a-3", "uid-1", null, new PodAnnotations(null, "overruled", null)));
        bench.Pods.Add(new PodSummary("default", "a-4", "uid-1", null, new PodAnnotations(null, Mac, null)));
        Assert.Empty(bench.Ignored);
        var note = new PodSummary("default", "a-1", "uid-1", null, new PodAnnotations(null, Mac, null));
        bench.Pods.Add(note);
        bench.Pods.Add(note);
        Assert.Equal(pod, Assert.Single(bench.Ignored));
        await Task.CompletedTask;
    });

    private static CniConfiguration Plain(string args) => Request(args).Configuration;

    private static CniRequest Request(string args)
    {
        var frame = new CniRequestFrame("ADD", "c0ffee", "/run/netns/x", "eth0", args, "/opt/cni/bin", CniNetNs.Attached,
            Encoding.UTF8.GetBytes("""{"cniVersion":"1.1.0","name":"pods","type":"fabric-cni"}"""));
        return Assert.IsType<CniParseResult.Parsed>(CniRequest.Parse(frame, new CorrelationId("c1"))).Request;
    }

    private static void Run(Func<Bench, Task> test) => SimulatedLoop.Run(time => test(new Bench(time)));

    private sealed class Pods : IKnownPods
    {
        private readonly Dictionary<(string, string), PodSummary> _notes = [];

        public Action<PodSummary>? Changed { get; set; }

        public PodSummary? Find(string ns, string name) => _notes.GetValueOrDefault((ns, name));

        public void Add(PodSummary note)
        {
            _notes[(note.Namespace, note.Name)] = note;
            Changed?.Invoke(note);
        }
    }

    private sealed class Bench
    {
        public Bench(SimulatedTime time)
        {
            Time = time;
            Api = new ObservedApi(time);
            Reader = new PodAnnotationReader(Api.Api, Pods, (pod, _) => Ignored.Add(pod), time, Api.Log<PodAnnotationReader>())
            {
                FindStored = Stored.GetValueOrDefault, IsAttached = _ => IsAttached,
            };
            Reader.Start();
        }

        public SimulatedTime Time { get; }

        public ObservedApi Api { get; }

        public Pods Pods { get; } = new();

        public Dictionary<string, PodAnnotations> Stored { get; } = [];

        public bool IsAttached { get; set; }

        public List<PodRef> Ignored { get; } = [];

        public PodAnnotationReader Reader { get; }

        public async Task<PodRef> MakePodAsync(string mac)
        {
            var made = await Api.Api.CreateAsync(PodObject.Resource, new PodObject(new ObjectMeta("a-1", "default",
                Annotations: ImmutableSortedDictionary<string, string>.Empty.Add(PodAnnotations.MacKey, mac))), default);
            return new PodRef("default", "a-1", made.Metadata.Uid!);
        }
    }
}
