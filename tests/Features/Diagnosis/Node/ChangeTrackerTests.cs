using System.Text.Json;
using Fabric.Diagnosis;
using Fabric.Diagnosis.Agent;
using Fabric.Kubernetes;
using Microsoft.Extensions.Time.Testing;

namespace Fabric.Node.Tests;

[Trait("Feature", "diagnosis")]
public sealed class ChangeTrackerTests
{
    private const string Helm = """{"manager": "helm", "time": "2026-05-04T02:00:00Z", "fieldsV1": {"manager": {}}}""";

    private readonly List<ObjectChange> _changes = [];
    private readonly FakeTimeProvider _time = new();
    private readonly ChangeTracker _tracker;

    public ChangeTrackerTests() => _tracker = new ChangeTracker(_changes.Add, _ => true, _time);

    [Theory]
    [InlineData("""{"a": {"b": 1, "c": 2}}""", """{"a": {"c": 2, "b": 3}}""", "spec.a.b: 1 → 3")]
    [InlineData("""{"a": [1, 2, 3, 4]}""", """{"a": [1, 3, 4]}""", "spec.a[1]: 2 → (removed)")]
    [InlineData("{}", """{"a": [{"b": ""}]}""", """spec.a: (not set) → [{b: ""}]""")]
    public void Only_the_changed_field_is_reported(string before, string after, string expected)
    {
        Receive(before);
        Receive(after);

        Assert.Equal(expected, $"{Assert.Single(Assert.Single(_changes).Fields)}");
    }

    [Theory]
    [InlineData("""{"manager": "argocd", "time": "2026-05-04T02:00:09Z"}""", "argocd")]
    [InlineData("""{"manager": "argocd", "time": "2026-05-04T02:00:00Z"}""", "argocd")]
    [InlineData("""{"manager": "kubelet", "time": "2026-05-04T02:00:09Z", "subresource": "status"}""", null)]
    [InlineData("""{"manager": "unknown", "time": "2026-05-04T02:00:09Z"}""", null)]
    [InlineData("{}", null)]
    public void A_manager_is_named_only_if_its_entry_is_new(string entry, string? manager)
    {
        Receive("""{"a": 1}""", $"\"managedFields\": [{Helm}],");
        Receive("{}", $"\"managedFields\": [{entry}, {Helm}],");

        Assert.Equal(manager, Assert.Single(_changes).Manager);
    }

    [Fact]
    public void Foreign_annotations_are_not_recorded()
    {
        Receive("{}");
        Receive("{}", """ "annotations": {"password": "secret"}, """);

        Assert.Empty(_changes);
    }

    [Fact]
    public void A_Service_that_is_listed_after_a_pause_is_neither_new_nor_changed()
    {
        var created = $"\"creationTimestamp\": \"{_time.GetUtcNow():s}Z\",";
        Receive("""{"a": 1}""", created);
        _tracker.Forget("Service");
        _time.Advance(TimeSpan.FromHours(1));
        Receive("""{"a": 2}""", created);

        Assert.Equal(ObjectChange.Created, Assert.Single(_changes).Action);
    }

    private void Receive(string spec, string metadata = "")
    {
        var service = JsonSerializer.Deserialize($$"""{"metadata": { {{metadata}} "namespace": "shop", "name": "db"} }""", ServiceObject.Resource.Json)!;
        _tracker.Received("Service", service.Metadata, JsonElement.Parse(spec));
    }
}
