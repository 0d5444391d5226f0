using System.Text.Json.Serialization;
using Fabric.Agent.Base;
using Fabric.Kubernetes;

namespace Fabric.Agent.Options;

/// <summary>Replaces the options that are <c>auto</c> by the cluster's values.</summary>
public sealed class DetectedOptions(RawOptions raw, Action<string> report)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private readonly RememberedValue<Dictionary<string, DetectedOption>> _last = new(
        Path.Combine(raw.Text("state-dir")!, "detected-options.json"), DetectedOptionsJson.Default.DictionaryStringDetectedOption,
            "the detected CIDRs", report);

    public static IEnumerable<string> WantedBy(RawOptions raw) => ClusterCidrDetector.Options.Where(name => raw.Text(name) == ClusterCidrDetector.Auto);

    /// <summary>Sets each option that the cluster has a value for, or had one for at an earlier start.</summary>
    /// <returns>Why the API server could not be queried; null if it answered.</returns>
    public async Task<string?> ApplyAsync(IKubernetesReader api, TimeProvider time, CancellationToken cancellationToken)
    {
        var known = _last.TryRead(out var remembered) ? remembered : [];
        string? fault = null;
        using var deadline = new CancellationTokenSource(Timeout, time);
        // Without remembered values the agent can't start, so it waits as long as the client does.
        using var both = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, WantedBy(raw).All(known.ContainsKey) ? deadline.Token : default);
        try
        {
            foreach (var (name, option) in await new ClusterCidrDetector(api).DetectAsync(both.Token))
                known[name] = option;
            _last.Write(known);
        }
        catch (Exception e) when (e is KubernetesException || e is OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            fault = e is KubernetesException ? e.Message : $"no answer within {Timeout.TotalSeconds:0} s";
        }
        foreach (var name in WantedBy(raw).Where(known.ContainsKey).ToList())
        {
            raw.Set(name, known[name].Value, $"{name} (detected from {known[name].Source})");
            report($"{name} is {known[name].Value}, from {known[name].Source}{(fault is null ? "" : " at an earlier start")}");
        }
        return fault;
    }
}

[JsonSourceGenerationOptions(RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(Dictionary<string, DetectedOption>))]
internal sealed partial class DetectedOptionsJson : JsonSerializerContext;
