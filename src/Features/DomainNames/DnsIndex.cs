using Fabric.Messages;

namespace Fabric.DomainNames;

/// <summary>Finds answers by the pod's name, which flow records still know after the pod is gone.</summary>
public sealed class DnsIndex(DnsState state)
{
    private readonly ILookup<string, PodAnswers> _pods = state.Pods.Values.ToLookup(pod => pod.Pod, StringComparer.Ordinal);

    public DnsState State => state;

    /// <summary>A pod's answers with an address: valid ones first, then expired ones, and of each the newest first.</summary>
    /// <param name="pod">NAMESPACE/NAME.</param>
    public IEnumerable<DnsAnswer> Find(string pod, IpAddress address) =>
        _pods[pod].SelectMany(answers => answers.Find(address)).OrderBy(answer => answer.Status).ThenByDescending(answer => answer.At);
}
