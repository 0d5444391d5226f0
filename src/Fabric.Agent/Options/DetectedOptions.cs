using System.Text.Json.Serialization;
using Fabric.Agent.Base;
using Fabric.Kubernetes;

namespace Fabric.Agent.Options;

/// <summary>Replaces the options that are <c>auto</c> by the cluster's values.</summary>
public sealed class DetectedOptions(RawOptions raw, Action<string> report)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private readonly FileCachedValue<Dictionary<string, DetectedOption>> _cache = new(
        Path.Combine(raw.Text("state-dir")!, "detected-options.json"), DetectedOptionsJson.Default.DictionaryStringDetectedOption,
            "the detected CIDRs", report);

    public static IEnumerable<string> AutoOptionsOf(RawOptions raw) => ClusterCidrDetector.Options.Where(name => raw.Text(name) == ClusterCidrDetector.Auto);

    /// <summary>Sets each option that the cluster has a value for, or had one for at an earlier start.</summary>
    /// <returns>Why the API server could not be queried; null if it answered.</returns>
    public async Task<string?> ApplyAsync(IKubernetesReader api, TimeProvider time, CancellationToken cancellationToken)
    {
        var detected = _cache.TryRead(out var cached) ? cached : [];
        string? fault = null;
        using var deadline = new CancellationTokenSource(Timeout, time);
        // Without cached values the agent can't start, so then only the Kubernetes client's own timeout applies.
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(
            cancellationToken, AutoOptionsOf(raw).All(detected.ContainsKey) ? deadline.Token : default);
        try
        {
            foreach (var (name, option) in await new ClusterCidrDetector(api).DetectAsync(linked.Token))
                detected[name] = option;
            _cache.Write(detected);
        }
        catch (Exception e) when (e is KubernetesException || e is OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            fault = e is KubernetesException ? e.Message : $"no answer within {Timeout.TotalSeconds:0} s";
        }
        foreach (var name in AutoOptionsOf(raw).Where(detected.ContainsKey).ToList())
        {
            raw.Set(name, detected[name].Value, $"{name} (detected from {detected[name].Source})");
            report($"{name} is {detected[name].Value}, from {detected[name].Source}{(fault is null ? "" : " at an earlier start")}");
        }
        return fault;
    }
}

[JsonSourceGenerationOptions(RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(Dictionary<string, DetectedOption>))]
internal sealed partial class DetectedOptionsJson : JsonSerializerContext;
