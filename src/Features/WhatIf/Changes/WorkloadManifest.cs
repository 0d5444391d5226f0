using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.Kubernetes;

namespace Fabric.WhatIf;

/// <summary>The fields that Deployments, StatefulSets, DaemonSets, ReplicaSets, Jobs and CronJobs have in common.</summary>
public sealed record WorkloadManifest(WorkloadSpec? Spec = null)
{
    /// <summary>Reads a workload. A Pod is its own template.</summary>
    /// <exception cref="JsonException">A field has the wrong type.</exception>
    public static WorkloadSpec Read(EvaluatedKind kind, JsonElement manifest)
    {
        if (kind.Name == EvaluatedKind.Pod)
            return new WorkloadSpec(Replicas: 1, Template: manifest.Deserialize(WorkloadJson.Default.PodTemplate));
        var spec = manifest.Deserialize(WorkloadJson.Default.WorkloadManifest)?.Spec ?? new WorkloadSpec();
        return spec.JobTemplate?.Spec ?? spec;
    }
}

public sealed record WorkloadSpec(
    ObjectSelector? Selector = null, int? Replicas = null, WorkloadStrategy? Strategy = null, PodTemplate? Template = null,
    WorkloadManifest? JobTemplate = null);

/// <param name="Type">RollingUpdate or Recreate.</param>
public sealed record WorkloadStrategy(string? Type = null, RollingUpdate? RollingUpdate = null)
{
    /// <summary>Whether a Deployment may stop all of its old pods before a new one is ready.</summary>
    public bool MayStopAll(int replicas)
    {
        if (Type == "Recreate" || RollingUpdate is null)
            return Type == "Recreate";
        var (surge, unavailable) = (Math.Ceiling(PodsOf(RollingUpdate.MaxSurge)), Math.Floor(PodsOf(RollingUpdate.MaxUnavailable)));
        // The controller allows one unavailable pod if both limits round to zero.
        return (surge + unavailable == 0 ? 1 : unavailable) >= replicas;

        double PodsOf(JsonElement? limit) => !double.TryParse($"{limit}".TrimEnd('%'), CultureInfo.InvariantCulture, out var number) ? 0
            : $"{limit}".EndsWith('%') ? replicas * number / 100 : number;
    }
}

/// <summary>Each limit is a number of pods, or a percentage.</summary>
public sealed record RollingUpdate(JsonElement? MaxSurge = null, JsonElement? MaxUnavailable = null);

public sealed record PodTemplate(TemplateMetadata? Metadata = null, PodSpec? Spec = null);

public sealed record TemplateMetadata(ImmutableSortedDictionary<string, string>? Labels = null, ImmutableSortedDictionary<string, string>? Annotations = null);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(WorkloadManifest))]
[JsonSerializable(typeof(PodTemplate))]
internal sealed partial class WorkloadJson : JsonSerializerContext;
