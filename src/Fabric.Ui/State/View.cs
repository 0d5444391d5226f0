using Fabric.Ui.Journals;
using Microsoft.AspNetCore.Components;

namespace Fabric.Ui.State;

/// <summary>Base class of components that reload when the selected moment, the selection or the journals change.</summary>
/// <remarks>
/// Override <see cref="LoadAsync"/>. A new call cancels the previous one, so dragging the timeline does not wait for outdated moments. Calls are serialized, so
/// one that notices its cancellation late can't overwrite a newer result; but <see cref="State"/> may change at each await. User-facing exceptions are reported
/// in <see cref="Fault"/>.
/// </remarks>
public abstract class View : ComponentBase, IDisposable
{
    private readonly SemaphoreSlim _lock = new(1);
    private CancellationTokenSource? _loading;
    private Timer? _refresh;

    [Inject]
    public required ViewState State { get; init; }

    [Inject]
    internal JournalSource Journals { get; init; } = null!;

    /// <summary>The error message of the last load; null if it succeeded.</summary>
    protected string? Fault { get; private set; }

    protected bool IsLoading { get; private set; }

    /// <summary>The reload interval while the present is shown, for data that changes without a journal event.</summary>
    protected virtual TimeSpan? RefreshInterval => null;

    /// <summary>Computes what is shown from <see cref="State"/> and the journals.</summary>
    protected abstract Task LoadAsync(CancellationToken cancellationToken);

    protected override Task OnInitializedAsync()
    {
        State.Changed += Reload;
        Journals.Refreshed += Reload;
        if (Journals.IsLive && RefreshInterval is { } interval)
            _refresh = new Timer(state => _ = InvokeAsync(() => State.At is null && !IsLoading ? ReloadAsync() : Task.CompletedTask), null, interval, interval);
        return ReloadAsync();
    }

    public void Dispose()
    {
        State.Changed -= Reload;
        Journals.Refreshed -= Reload;
        _refresh?.Dispose();
        _loading?.Cancel();
        Dispose(true);
        GC.SuppressFinalize(this);
    }

    protected virtual void Dispose(bool disposing)
    {
    }

    protected async Task ReloadAsync()
    {
        _loading?.Cancel();
        using var loading = _loading = new CancellationTokenSource();
        IsLoading = true;
        await _lock.WaitAsync();
        try
        {
            loading.Token.ThrowIfCancellationRequested();
            await LoadAsync(loading.Token);
            Fault = null;
        }
        catch (OperationCanceledException) when (loading.IsCancellationRequested)
        {
            return;
        }
        catch (Exception e) when (Faults.IsUserFacing(e))
        {
            Fault = e.Message;
        }
        finally
        {
            if (ReferenceEquals(_loading, loading))
                (_loading, IsLoading) = (null, false);
            _lock.Release();
        }
        StateHasChanged();
    }

    private void Reload() => _ = InvokeAsync(ReloadAsync);
}
