using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Agent.Kubernetes;

/// <summary>One Event object, which counts everything that happens to one pod for one reason.</summary>
/// <remarks>
/// The name is derived from pod and reason, so a restarted agent continues the existing object. The first occurrence is written at once. Later writes follow
/// after 30 s, 1 min, 2 min … 10 min at the earliest, however often the runtime tries.
/// </remarks>
internal sealed class PodEventSeries(PodRef pod, string reason, DateTimeOffset firstAt)
{
    public const string Component = "fabric-node";

    private readonly Backoff _interval = new(TimeSpan.FromSeconds(30), TimeSpan.FromMinutes(10));

    public PodRef Pod => pod;

    public string Reason => reason;

    public string Name { get; } = NameOf(pod, reason);

    public DateTimeOffset FirstAt { get; private set; } = firstAt;

    public DateTimeOffset LastAt { get; private set; } = firstAt;

    public string Message { get; private set; } = "";

    public int Count { get; private set; }

    /// <summary>The count that the API server has confirmed.</summary>
    public int WrittenCount { get; private set; }

    public bool Exists { get; set; }

    /// <summary>The monotonic time before which the series must not be written.</summary>
    public TimeSpan NotBefore { get; private set; }

    public bool IsWritten => Exists && WrittenCount == Count;

    public void Add(string message, DateTimeOffset at)
    {
        Count++;
        LastAt = at;
        Message = EventObject.FormatMessage(message);
    }

    /// <summary>Continues an existing object, created by an earlier agent or by a request of unknown outcome.</summary>
    public void MergeExisting(EventObject existing)
    {
        Exists = true;
        // With the same message and time (the API keeps whole seconds), it is this series' own write, and its count must not be added again.
        if (existing.Message == Message && existing.LastTimestamp?.ToUnixTimeSeconds() == LastAt.ToUnixTimeSeconds())
            return;
        Count += existing.Count;
        FirstAt = existing.FirstTimestamp is { } first && first < FirstAt ? first : FirstAt;
    }

    public void MarkWritten(int count, TimeSpan now)
    {
        Exists = true;
        WrittenCount = count;
        NotBefore = now + _interval.Next();
    }

    public EventObject ToObject(NodeName node) => new(
        new ObjectMeta(Name, pod.Namespace),
        new InvolvedObject("v1", "Pod", pod.Name, pod.Namespace, pod.Uid.Length == 0 ? null : pod.Uid),
        reason, Message, "Warning", new EventSource(Component, node.Value), FirstAt, LastAt, Count, $"fabric.cni.dev/{Component}", node.Value);

    /// <summary>The Event's name, in the form that other components use: the object's name, a dot, hexadecimal digits.</summary>
    private static string NameOf(PodRef pod, string reason)
    {
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes($"{pod.Uid}/{pod}/{reason}"));
        var name = pod.Name.Length <= 200 ? pod.Name : pod.Name[..200].TrimEnd('.', '-');
        return string.Create(CultureInfo.InvariantCulture, $"{name}.{Convert.ToHexStringLower(hash.AsSpan(0, 8))}");
    }
}
